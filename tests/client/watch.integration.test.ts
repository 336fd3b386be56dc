/** Tests that a watch never skips an event silently, whatever happens to servers, connections and event histories. */
import type { ServerResponse } from 'node:http'
import { describe, expect, onTestFinished, test } from 'vitest'
import type { ClientError } from '../../src/client/errors.ts'
import type { WatchLagSeen } from '../../src/client/options.ts'
import type { Watched, WatchOptions } from '../../src/client/watch/watch.ts'
import { clientOf, errorOf, errorText, eventText, startOdd, startRig } from '../support/odd-server.ts'
import { TcpProxy } from '../support/tcp-proxy.ts'

/** Where a request wants to begin; undefined: it is no poll. */
function waitIndexOf(url: string | undefined): string | undefined {
  return new URL(url ?? '', 'http://a').searchParams.get('waitIndex') ?? undefined
}

function answer(response: ServerResponse, index: number, text: string, more: Record<string, string> = {}): void {
  response.writeHead(200, { 'x-etcd-index': `${index}`, ...more }).end(text)
}

/** The first `count` things that a watch yields. */
async function take(watch: AsyncIterable<Watched>, count: number): Promise<readonly string[]> {
  const seen: string[] = []
  for await (const each of watch) {
    seen.push(
      each.kind === 'resync' ? `resync ${each.index}` : `${each.event.action} ${each.event.node.key} ${each.index}`,
    )
    if (seen.length === count) break
  }
  return seen
}

describe('a watch', () => {
  test('yields past and new events in order, and ends when its signal aborts', async () => {
    const { client } = await startRig()
    const from = (await client.set('/d/a', '1')).index
    const over = new AbortController()
    const seen: string[] = []
    for await (const watched of client.watch('/d', { recursive: true, from, signal: over.signal })) {
      if (watched.kind === 'event') seen.push(`${watched.event.action} ${watched.event.node.key}`)
      if (seen.length === 1) await client.set('/d/b', '2')
      if (seen.length === 2) await client.delete('/d/a')
      if (seen.length === 3) over.abort()
    }
    expect(seen).toEqual(['set /d/a', 'set /d/b', 'delete /d/a'])
  })

  test('starts at the current index by default, and misses no event if its first connection drops', async () => {
    const { client, http } = await startRig()
    await client.set('/a', 'before')
    const proxy = await new TcpProxy(() => http.port).listen()
    onTestFinished(() => proxy.close())
    const over = new AbortController()
    const watch = clientOf([proxy.url]).watch('/a', { signal: over.signal })
    const first = watch.next()
    // HEAD on one connection, the poll on another.
    await expect.poll(() => proxy.accepted).toBe(2)
    proxy.stall()
    await client.set('/a', 'lost?')
    proxy.cut()
    proxy.resume()
    expect((await first).value).toMatchObject({ kind: 'event', event: { node: { value: 'lost?' } } })
    over.abort()
    expect(await watch.next()).toEqual({ done: true, value: undefined })
  })

  test('fails over from a server that stops responding', async () => {
    const { client, url, http } = await startRig()
    const proxy = await new TcpProxy(() => http.port).listen()
    onTestFinished(() => proxy.close())
    const { index } = await client.set('/a', '1')
    const watch = clientOf([proxy.url, url], { timeoutMs: 300 }).watch('/a', { from: index + 1, pollMs: 100 })
    const first = watch.next()
    await expect.poll(() => proxy.accepted).toBeGreaterThan(0)
    proxy.stall()
    await client.set('/a', '2')
    expect((await first).value).toMatchObject({ kind: 'event', event: { node: { value: '2' } } })
    await watch.return()
  })

  test('advances its waitIndex while idle, so that it stays within the event history', async () => {
    const asked: (string | undefined)[] = []
    const odd = await startOdd((request, response) => {
      asked.push(waitIndexOf(request.url))
      response.writeHead(200, { 'x-etcd-index': `${asked.length * 100}` })
      if (asked.length < 4) response.flushHeaders()
      else response.end(eventText('set', '/a', '1', 401))
    })
    expect(await take(clientOf([odd.url]).watch('/a', { from: 7, pollMs: 5 }), 1)).toEqual(['set /a 401'])
    expect(asked).toEqual(['7', '101', '201', '301'])
  })

  test('restarts its long polls early on a busy store, so that it stays within the event history', async () => {
    const odd = await startOdd((_request, response) => {
      response.writeHead(200, { 'x-etcd-index': `${odd.asked.length * 5_000}` }).flushHeaders()
    })
    const over = new AbortController()
    const next = clientOf([odd.url]).watch('/a', { from: 7, signal: over.signal }).next()
    // Polls of full length would take a minute and a half.
    await expect.poll(() => odd.asked.length, { timeout: 15_000 }).toBeGreaterThan(2)
    over.abort()
    await next
  })

  test("polls again after the server's index when a poll ends without an event", async () => {
    const asked: (string | undefined)[] = []
    const odd = await startOdd((request, response) => {
      asked.push(waitIndexOf(request.url))
      answer(response, 50, asked.length < 3 ? '' : eventText('set', '/a', '1', 60))
    })
    expect(await take(clientOf([odd.url]).watch('/a', { from: 7 }), 1)).toEqual(['set /a 60'])
    expect(asked).toEqual(['7', '51', '51'])
  })

  test('never lowers its waitIndex when a member is behind', async () => {
    const asked: (string | undefined)[] = []
    const odd = await startOdd((request, response) => {
      asked.push(waitIndexOf(request.url))
      answer(response, 3, asked.length < 3 ? '' : eventText('set', '/a', '1', 60))
    })
    expect(await take(clientOf([odd.url]).watch('/a', { from: 50 }), 1)).toEqual(['set /a 60'])
    expect(asked).toEqual(['50', '50', '50'])
  })

  test('yields a resync when the history has been compacted, then continues from the current index', async () => {
    const odd = await startOdd((request, response) => {
      if (waitIndexOf(request.url) === '1') response.writeHead(400).end(errorText(401, '[9/1]', 1008))
      else answer(response, 1008, eventText('set', '/a', `${waitIndexOf(request.url)}`, 1009))
    })
    const seen = await take(clientOf([odd.url]).watch('/a', { from: 1 }), 2)
    expect(seen).toEqual(['resync 1008', 'set /a 1009'])
  })

  test('backs off when it repeatedly finds the history compacted', async () => {
    let index = 1_000
    const odd = await startOdd((_request, response) => {
      index += 5_000
      response.writeHead(400).end(errorText(401, '', index))
    })
    const delays: number[] = []
    const hooks = { retry: ({ delayMs }: { readonly delayMs: number }) => delays.push(delayMs) }
    await take(clientOf([odd.url], { hooks, retry: { delayMsMin: 8, delayMsMax: 16 } }).watch('/a', { from: 1 }), 5)
    expect(delays).toHaveLength(4)
    expect(Math.min(...delays)).toBeGreaterThanOrEqual(4)
  })

  test('yields a resync when the cluster id changes', async () => {
    const odd = await startOdd((request, response) => {
      const from = Number(waitIndexOf(request.url))
      if (from === 5) answer(response, 5, eventText('set', '/a', '1', 5), { 'x-etcd-cluster-id': 'one' })
      else if (from === 6) answer(response, 2, eventText('set', '/a', '2', 2), { 'x-etcd-cluster-id': 'other' })
      else answer(response, 9, eventText('set', '/a', '3', 9), { 'x-etcd-cluster-id': 'other' })
    })
    const seen = await take(clientOf([odd.url]).watch('/a', { from: 5 }), 3)
    expect(seen).toEqual(['set /a 5', 'resync 2', 'set /a 9'])
    expect(odd.asked.map(waitOnly)).toEqual(['5', '6', '3'])
  })

  test('yields a resync when the store has lost its data but kept its cluster id', async () => {
    const odd = await startOdd((request, response) => {
      const from = waitIndexOf(request.url)
      const one = { 'x-etcd-cluster-id': 'one' }
      if (from === '51') answer(response, 51, eventText('set', '/a', '1', 51), one)
      else if (from === '5') answer(response, 5, eventText('set', '/a', '3', 5), one)
      else if (from === undefined) answer(response, 4, eventText('get', '/a', '2', 3), one)
      // As a server does that waits.
      else response.writeHead(200, { 'x-etcd-index': '3', ...one }).flushHeaders()
    })
    const after = { index: 50, clusterId: 'one' }
    let contacts = 0
    const onContact = (): void => {
      contacts += 1
    }
    const seen = await take(clientOf([odd.url]).watch('/a', { after, onContact }), 3)
    expect(seen).toEqual(['set /a 51', 'resync 4', 'set /a 5'])
    // Not at the server that has less: whoever waits there hears of nothing, and should not look well.
    expect(contacts).toBe(2)
    expect(odd.asked.map(waitOnly)).toEqual(['51', '52', undefined, '5'])
    expect(odd.asked[2]).toContain('quorum=true')
  })

  test('yields a resync when the cluster id differs from the one in the "after" option', async () => {
    const odd = await startOdd((_request, response) => {
      answer(response, 70, eventText('set', '/a', '1', 70), { 'x-etcd-cluster-id': 'other' })
    })
    const watch = clientOf([odd.url]).watch('/a', { after: { index: 50, clusterId: 'one' } })
    expect(await take(watch, 2)).toEqual(['resync 70', 'set /a 70'])
  })

  test('keeps waiting on a server that is only lagging, and loses no events', async () => {
    let polls = 0
    const left = Promise.withResolvers<void>()
    const odd = await startOdd((request, response) => {
      const from = waitIndexOf(request.url)
      if (from === undefined) return answer(response, 50, eventText('get', '/a', '2', 3))
      polls += 1
      response.writeHead(200, { 'x-etcd-index': '48' })
      if (polls === 1) response.on('close', left.resolve).flushHeaders()
      else response.end(eventText('set', '/a', '1', 51))
    })
    const watch = clientOf([odd.url]).watch('/a', { after: { index: 50, clusterId: '' } })
    expect(await take(watch, 1)).toEqual(['set /a 51'])
    expect(odd.asked.map(waitOnly)).toEqual(['51', undefined, '51'])
    // The poll that was given up holds no connection.
    await left.promise
  })

  test.each([
    ['is refused', 403],
    ['initially fails without a quorum', 500],
  ])('keeps using a lagging server when the quorum read that checks for lag %s', async (_, status) => {
    let [polls, questions] = [0, 0]
    const odd = await startOdd((request, response) => {
      if (waitIndexOf(request.url) === undefined) {
        questions += 1
        if (questions > 1) answer(response, 50, eventText('get', '/a', '2', 3))
        else response.writeHead(status).end(errorText(status === 403 ? 110 : 300))
        return
      }
      polls += 1
      response.writeHead(200, { 'x-etcd-index': '48' })
      if (polls < 3 && (polls === 1 || status === 500)) response.flushHeaders()
      else response.end(eventText('set', '/a', '1', 51))
    })
    const client = clientOf([odd.url], { retry: { attemptsMax: 1, delayMsMin: 1, delayMsMax: 5 } })
    expect(await take(client.watch('/a', { after: { index: 50, clusterId: '' } }), 1)).toEqual(['set /a 51'])
    expect(questions).toBe(status === 500 ? 2 : 1)
  })

  test('waits for a future "from" index without checking for lost history', async () => {
    const odd = await startOdd((_request, response) => answer(response, 3, eventText('set', '/a', '1', 90)))
    expect(await take(clientOf([odd.url]).watch('/a', { from: 90 }), 1)).toEqual(['set /a 90'])
    expect(odd.asked.map(waitOnly)).toEqual(['90'])
  })

  test('fails over when a server drops the connection', async () => {
    const odd = await startOdd((request) => request.socket.destroy())
    const { client, url } = await startRig()
    const { index } = await client.set('/a', '1')
    expect(await take(clientOf([odd.url, url]).watch('/a', { from: index }), 1)).toEqual([`set /a ${index}`])
  })

  test('reports transient failures and recovery through onContact', async () => {
    const { client, http } = await startRig()
    const { index } = await client.set('/a', '1')
    const proxy = await new TcpProxy(() => http.port).listen()
    onTestFinished(() => proxy.close())
    const heard: (string | number)[] = []
    const onContact = (failure: { readonly code: string | number } | undefined): void =>
      void heard.push(failure?.code ?? 'answered')
    const over = new AbortController()
    onTestFinished(() => over.abort())
    const watch = clientOf([proxy.url], { retry: { attemptsMax: 1, delayMsMin: 1, delayMsMax: 5 } })
    const next = watch.watch('/a', { from: index + 1, signal: over.signal, onContact }).next()
    await expect.poll(() => heard).toEqual(['answered'])
    proxy.cut()
    await expect.poll(() => heard.slice(1, 3)).toEqual(['MUSTER_CLIENT_UNREACHABLE', 'answered'])
    await client.set('/a', '2')
    expect((await next).value).toMatchObject({ kind: 'event' })
  })

  test.each([
    [404, '404 page not found\n', { status: 404 }],
    [401, errorText(110), { code: 110 }],
  ])('throws on the non-retriable status %i', async (status, text, error) => {
    const odd = await startOdd((_request, response) => response.writeHead(status).end(text))
    expect(await errorOf(clientOf([odd.url]).watch('/a', { from: 3 }).next())).toMatchObject(error)
    expect(await errorOf(clientOf([odd.url]).watch('/a').next())).toMatchObject({ status })
  })

  test('sends no requests while its consumer is not reading, and loses no events', async () => {
    const { client, http } = await startRig()
    const { index } = await client.set('/a', '0')
    const watch = client.watch('/a', { from: index + 1 })
    const first = watch.next()
    await client.set('/a', '1')
    await first
    const before = http.member.store.watchers.count
    for (let n = 2; n <= 50; n += 1) await client.set('/a', `${n}`)
    expect(http.member.store.watchers.count).toBe(before)
    const values: (string | undefined)[] = []
    for await (const each of watch) {
      values.push(each.kind === 'event' ? each.event.node.value : 'resync')
      if (values.length === 49) break
    }
    expect(values).toEqual(Array.from({ length: 49 }, (_, n) => `${n + 2}`))
  })

  test('reports its lag through the watchLag hook', async () => {
    const { client, url } = await startRig()
    const { index } = await client.set('/a', '1')
    for (let n = 0; n < 4; n += 1) await client.set('/other', '1')
    const seen: WatchLagSeen[] = []
    const watching = clientOf([url], { hooks: { watchLag: (lag) => seen.push(lag) } })
    await take(watching.watch('/a', { from: index }), 1)
    expect(seen).toEqual([{ path: '/a', index, behind: 4 }])
  })
})

describe('filtering of watch events by path', () => {
  const cases: readonly (readonly [string, string, WatchOptions, boolean])[] = [
    ['/d', '/d', {}, true],
    ['/d', '/', {}, true],
    ['/d/e', '/d', {}, true],
    ['/d/', '/d', {}, true],
    ['//d/./x/..', '/d', {}, true],
    ['/d', '/d/k', { recursive: true }, true],
    ['/', '/d/k', { recursive: true }, true],
    ['/d', '/d/_h', { recursive: true }, false],
    ['/d/_h', '/d/_h/k', { recursive: true }, true],
    ['/_h', '/_h/_g', { recursive: true }, false],
    // etcd 2.x takes the removal of /d for one of /dd.
    ['/dd', '/d', { recursive: true }, false],
    ['/d', '/dd', { recursive: true }, false],
    ['/d', '/d/k', {}, false],
  ]
  test.each(cases)(
    'a watch on %s, given a delete of %s and the options %j, delivers it: %s',
    async (path, key, options, isOwn) => {
      const odd = await startOdd((request, response) => {
        const isFirst = waitIndexOf(request.url) === '5'
        answer(response, 5, isFirst ? eventText('delete', key, '', 5) : eventText('set', path, '', 6))
      })
      const seen = await take(clientOf([odd.url]).watch(path, { ...options, from: 5 }), 1)
      expect(seen[0]?.startsWith('delete')).toBe(isOwn)
    },
  )
})

function waitOnly(line: string): string | undefined {
  return waitIndexOf(line.slice(line.indexOf(' ') + 1))
}

describe('a server without a leader', () => {
  /** Hears of nothing, and knows it when asked. */
  async function startSevered(isLed: () => boolean, index = 7) {
    return await startOdd((request, response) => {
      if (request.url === '/v2/members/leader') response.writeHead(isLed() ? 200 : 503).end('{}')
      else response.writeHead(200, { 'x-etcd-index': `${index}` }).flushHeaders()
    })
  }

  test('watches fail over after it reports no leader twice', async () => {
    const { client: writer, url } = await startRig()
    const { index } = await writer.set('/a', 'missed there')
    const severed = await startSevered(() => false)
    const failovers: unknown[] = []
    const client = clientOf([severed.url, url], {
      leaderLookMs: 20,
      hooks: { failover: ({ error }) => void failovers.push((error as ClientError).code) },
    })
    const contacts: (ClientError | undefined)[] = []
    const watches = [0, 1].map((at) =>
      take(client.watch('/a', { from: index, ...(at === 0 ? { onContact: (seen) => contacts.push(seen) } : {}) }), 1),
    )
    expect(await Promise.all(watches)).toEqual([[`set /a ${index}`], [`set /a ${index}`]])
    expect(failovers).toEqual(['MUSTER_CLIENT_NO_LEADER'])
    expect(contacts.map((seen) => seen?.code ?? 'answer').join(' ')).toMatch(
      /^answer MUSTER_CLIENT_NO_LEADER( answer)+$/,
    )
    expect(severed.asked.filter((line) => line.endsWith('/leader'))).toHaveLength(2)
  })

  test('if it is the only endpoint, a watch stays and reports MUSTER_CLIENT_NO_LEADER until a leader is elected', async () => {
    let isLed = false
    const severed = await startSevered(() => isLed)
    const client = clientOf([severed.url], { leaderLookMs: 10 })
    const contacts: (ClientError | undefined)[] = []
    const over = new AbortController()
    const onContact = (seen: ClientError | undefined): void => void contacts.push(seen)
    const watch = client.watch('/a', { from: 8, pollMs: 300, signal: over.signal, onContact }).next()
    const polls = (): number => severed.asked.filter((line) => line.includes('wait=true')).length
    await expect.poll(polls).toBeGreaterThan(3)
    expect(contacts[0]).toBeUndefined()
    expect(new Set(contacts.slice(1).map((seen) => seen?.code))).toEqual(new Set(['MUSTER_CLIENT_NO_LEADER']))
    isLed = true
    await expect.poll(() => contacts.at(-1)).toBeUndefined()
    over.abort()
    await watch
  })

  test('is detected even when polls are shorter than the leader check interval', async () => {
    const { client: writer, url } = await startRig()
    const { index } = await writer.set('/a', 'missed there')
    const severed = await startSevered(() => false, index - 1)
    const client = clientOf([severed.url, url], { leaderLookMs: 200 })
    expect(await take(client.watch('/a', { from: index, pollMs: 15 }), 1)).toEqual([`set /a ${index}`])
  })

  test('is reported as recovered as soon as it has a leader, without waiting for a poll to end', async () => {
    let isLed = false
    const severed = await startSevered(() => isLed)
    const client = clientOf([severed.url], { leaderLookMs: 20 })
    const contacts: (ClientError | undefined)[] = []
    const over = new AbortController()
    const onContact = (seen: ClientError | undefined): void => {
      contacts.push(seen)
      // Once it was left, its polls last, and it has a leader.
      if (seen !== undefined) isLed = true
    }
    const watch = client.watch('/a', { from: 8, pollMs: 60_000, signal: over.signal, onContact }).next()
    await expect
      .poll(() => contacts.map((seen) => seen?.code))
      .toEqual([undefined, 'MUSTER_CLIENT_NO_LEADER', undefined])
    over.abort()
    await watch
  })

  test('no leader check is sent when leaderLookMs is 0 or no watch is active', async () => {
    const severed = await startSevered(() => false)
    const [never, often] = [clientOf([severed.url], { leaderLookMs: 0 }), clientOf([severed.url], { leaderLookMs: 10 })]
    const over = new AbortController()
    const watch = never.watch('/a', { from: 8, pollMs: 20, signal: over.signal }).next()
    await expect.poll(() => severed.asked.length).toBeGreaterThan(5)
    over.abort()
    await watch
    await often.get('/a').catch(() => {})
    expect(severed.asked.filter((line) => line.endsWith('/leader'))).toEqual([])
  })
})
