/** Tests that large listings are rendered in time slices, yield to other requests and respect socket backpressure. */
import { afterEach, beforeEach, describe, expect, test } from 'vitest'
import type { Node } from '../../../src/store/tree/node.ts'
import { eventually } from '../../support/eventually.ts'
import { type HttpMember, requestText, startHttp } from '../../support/http-member.ts'
import { parseAnswer } from '../../support/raw-http.ts'

const FOLDERS = 50
const KEYS = 200

let http: HttpMember

beforeEach(async () => {
  http = await startHttp({ limits: { sliceMsMax: 1, stallMsMax: 300, listingsMax: 2 } })
  for (let folder = 0; folder < FOLDERS; folder++) {
    for (let key = 0; key < KEYS; key++) put(`/all/f${folder}/k${key}`, `é${'x'.repeat(500)}`)
  }
})

afterEach(() => http.close())

function put(path: string, value: string): void {
  http.member.apply({ kind: 'set', path, value, dir: false, ttl: undefined, refresh: false })
}

interface Shown {
  readonly key: string
  readonly nodes?: readonly Shown[]
}

describe('a large listing', () => {
  test('contains every key once, in sorted order if requested', async () => {
    for (const sorted of [true, false]) {
      const answer = await http.ask('GET', `/v2/keys/all?recursive=true&sorted=${sorted}`)
      expect(answer.headers['transfer-encoding']).toBe('chunked')
      const { node } = JSON.parse(answer.body) as { node: Shown }
      const keys = (node.nodes ?? []).flatMap((folder) => (folder.nodes ?? []).map(({ key }) => key))
      expect(new Set(keys).size).toBe(FOLDERS * KEYS)
      if (sorted) expect(keys).toEqual([...keys].sort())
    }
  })

  test('is a snapshot of the tree at the time of the request', async () => {
    const connection = await http.connect()
    connection.socket.pause()
    connection.send(requestText('GET', '/v2/keys/all?recursive=true'))
    await eventually('the listing to begin', () => http.member.store.stats.getsSuccess === 1)
    http.member.apply({ kind: 'delete', path: '/all', dir: false, recursive: true })
    connection.socket.resume()
    expect(parseAnswer(await connection.answer()).body.match(/"value"/g)).toHaveLength(FOLDERS * KEYS)
  })

  test('does not block other requests', async () => {
    const listing = await http.connect()
    listing.send(requestText('GET', '/v2/keys/all?recursive=true&sorted=true'))
    const other = await http.connect()
    let between = 0
    while (!listing.tail.endsWith('0\r\n\r\n')) {
      await other.send(requestText('GET', '/v2/keys/all/f1/k1')).answer()
      between += 1
    }
    expect(between).toBeGreaterThan(2)
  })

  test('has neither Content-Length nor Transfer-Encoding in a HEAD response', async () => {
    const head = await http.ask('HEAD', '/v2/keys/all?recursive=true')
    expect(head.status).toBe(200)
    expect(head.headers['content-length']).toBeUndefined()
    expect(head.headers['transfer-encoding']).toBeUndefined()
  })

  test('is aborted if its client does not read, which frees its slot for other listings', async () => {
    const stalled = [await http.connect(), await http.connect()]
    for (const connection of stalled) {
      connection.socket.pause()
      connection.send(requestText('GET', '/v2/keys/all?recursive=true'))
    }
    const refused = await eventually('a refusal', async () => {
      const answer = await http.ask('HEAD', '/v2/keys/all?recursive=true')
      return answer.status === 500 && http.ask('GET', '/v2/keys/all?recursive=true')
    })
    expect(JSON.parse(refused.body)).toMatchObject({ errorCode: 300, cause: expect.stringContaining('listingsMax') })
    expect((await http.ask('GET', '/v2/keys/all')).status).toBe(200)
    await eventually('room', async () => (await http.ask('HEAD', '/v2/keys/all?recursive=true')).status === 200)
    // Room shows that one was given up. The other may still be in time to read its own to the end.
    for (const connection of stalled) connection.socket.resume()
    const cut = await Promise.race(stalled.map((connection) => connection.untilClosed()))
    expect(cut).not.toMatch(/\r\n0\r\n\r\n$/)
    for (const connection of stalled) connection.close()
  })

  test('is dropped when its client disconnects', async () => {
    const connection = await http.connect()
    connection.send(requestText('GET', '/v2/keys/all?recursive=true'))
    await connection.until('a beginning', (text) => text.length > 1000)
    connection.close()
    await eventually('room', async () => {
      const answers = await Promise.all([http.ask('GET', '/v2/keys/all'), http.ask('GET', '/v2/keys/all')])
      return answers.every(({ status }) => status === 200)
    })
  })

  test('starts in its own event loop iteration if starting uses up a time slice, even with concurrent requests', async () => {
    await http.close()
    http = await startHttp({ limits: { sliceMsMax: 0 } })
    for (let key = 0; key < 2000; key++) put(`/flat/k${key}`, 'v')
    const { children } = http.member.store.tree.find('/flat') as Node
    let pass = 0
    const count = (): void => {
      pass += 1
      immediate = setImmediate(count)
    }
    let immediate = setImmediate(count)
    const takes: number[] = []
    const values = children?.values.bind(children) as () => MapIterator<Node>
    Object.assign(children as object, {
      values: () => {
        takes.push(pass)
        return values()
      },
    })
    const connections = await Promise.all(Array.from({ length: 8 }, () => http.connect()))
    for (const connection of connections) connection.send(requestText('GET', '/v2/keys/flat'))
    for (const connection of connections) expect(parseAnswer(await connection.answer()).status).toBe(200)
    clearImmediate(immediate)
    expect(new Set(takes).size).toBe(8)
  })

  test('reads the tree when it leaves the queue, not when it was queued', async () => {
    const { tree } = http.member.store
    const find = tree.get.bind(tree)
    /** Has something done after the next request was seen to be one that waits for its turn. */
    const meanwhile = (act: () => void): void => {
      tree.get = (path) => {
        tree.get = find
        queueMicrotask(act)
        return find(path)
      }
    }
    const remove = () => http.member.apply({ kind: 'delete', path: '/all', dir: true, recursive: true })
    meanwhile(remove)
    expect((await http.ask('GET', '/v2/keys/all?recursive=true')).status).toBe(404)
    put('/all/sub/k', 'v'.repeat(20_000))
    meanwhile(() => {
      remove()
      put('/all', 'file')
    })
    expect((await http.ask('GET', '/v2/keys/all?recursive=true')).body).toContain('"value":"file"')
  })

  test('is aborted if its client does not read the last chunk', async () => {
    await http.close()
    http = await startHttp({ limits: { stallMsMax: 200, connectionsMax: 1 } })
    for (let key = 0; key < 64; key++) put(`/tail/k${key}`, 'v'.repeat(5000))
    put('/tail/last', 'v'.repeat(20_000_000))
    const connection = await http.connect()
    connection.socket.pause()
    connection.send(requestText('GET', '/v2/keys/tail'))
    await eventually('room', async () => (await http.ask('GET', '/version')).status === 200)
    connection.socket.resume()
    expect(await connection.untilClosed()).not.toMatch(/\r\n0\r\n\r\n$/)
  })
})
