/** Runs the CLI's key, watch and status commands as processes against a member. Covers behaviour that etcdctl's tests do not. */

import { spawn } from 'node:child_process'
import { rm } from 'node:fs/promises'
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest'
import { type Child, NODE, ROOT } from '../support/child.ts'
import { MUSTER } from '../support/commands.ts'
import { eventually } from '../support/eventually.ts'
import { freePort } from '../support/free-port.ts'
import { MemberProcess, planMembers } from '../support/member-process.ts'
import { startOdd } from '../support/odd-server.ts'
import { makeScratchDir, startChild } from '../support/scratch.ts'

const COMPILE_CACHE = `${ROOT}/node_modules/.cache/compile`

let folder: string
let member: MemberProcess

beforeAll(async () => {
  folder = await makeScratchDir()
  const [spec] = await planMembers(['m1'], folder, ['--event-history', '20'])
  member = new MemberProcess(spec as NonNullable<typeof spec>)
  await member.start()
})

afterAll(async () => {
  await member.kill()
  await rm(folder, { recursive: true, force: true, maxRetries: 3 })
})

function start(words: readonly string[], env: NodeJS.ProcessEnv = {}): Child {
  return startChild(NODE, [MUSTER, ...words], { env: { MUSTER_ENDPOINTS: member.url, ...env } })
}

async function muster(words: readonly string[], env: NodeJS.ProcessEnv = {}) {
  const child = start(words, env)
  const { code } = await child.exited
  return { code, stdout: child.stdout, stderr: child.stderr }
}

/** With something on its standard input. */
async function withInput(words: readonly string[], input: string | Buffer) {
  const env = { PATH: process.env['PATH'], MUSTER_ENDPOINTS: member.url, NODE_COMPILE_CACHE: COMPILE_CACHE }
  // On a busy machine, hashing a password can take longer than the tool waits by default.
  const child = spawn(NODE, [MUSTER, '--timeout', '30s', '--total-timeout', '30s', ...words], { env })
  const said = { code: -1, stdout: '', stderr: '' }
  child.stdout.setEncoding('utf8').on('data', (text: string) => {
    said.stdout += text
  })
  child.stderr.setEncoding('utf8').on('data', (text: string) => {
    said.stderr += text
  })
  child.stdin.end(input)
  said.code = await new Promise<number>((done) => child.on('close', (code) => done(code ?? -1)))
  return said
}

async function put(key: string, value: string): Promise<void> {
  const body = new URLSearchParams({ value })
  const answer = await fetch(`${member.url}/v2/keys${key}`, { method: 'PUT', body })
  expect(answer.ok).toBe(true)
}

async function storeIndex(): Promise<number> {
  return Number((await fetch(`${member.url}/v2/keys/`)).headers.get('x-etcd-index'))
}

describe('watch --forever', () => {
  test('resumes after the member restarts, misses no events and logs the reconnection', async () => {
    const watch = start(['watch', '-r', '-f', '-o', 'json', '--after-index', `${await storeIndex()}`, '/on'])
    await put('/on/a', '1')
    await watch.untilOutput(/"value":"1"/)
    await member.kill()
    await watch.untilOutput(/trying again/)
    await member.start()
    await put('/on/a', '2')
    await put('/on/a', '3')
    await watch.untilOutput(/"value":"3"/)
    const values = [...watch.stdout.matchAll(/"node":{[^}]*"value":"(\d)"/g)].map(([, value]) => value)
    expect(values).toEqual(['1', '2', '3'])
    expect(watch.stderr).toMatch(/^muster: .*trying again\nmuster: going on with http.*\n$/)
    watch.kill('SIGINT')
    expect((await watch.exited).code).toBe(0)
  })

  test('prints a resync marker when the history has been compacted, then continues', async () => {
    for (let n = 0; n < 30; n += 1) await put('/lost/a', `old ${n}`)
    const last = await storeIndex()
    const watch = start(['watch', '-f', '-o', 'json', '--after-index', '1', '/lost/a'])
    await watch.untilOutput(/"action":"resync"/)
    await put('/lost/a', 'new')
    await watch.untilOutput(/"value":"new"/)
    expect(watch.stdout.split('\n')[0]).toBe(`{"action":"resync","index":${last}}`)
    expect(watch.stderr).toContain(`resync: changes up to index ${last} may be lost`)
  })

  test('a watch without --forever fails with error 401 on a compacted index, as in etcdctl', async () => {
    for (let n = 0; n < 30; n += 1) await put('/once/a', `${n}`)
    const { code, stderr } = await muster(['watch', '--after-index', '1', '/once/a'])
    expect([code, stderr]).toEqual([
      4,
      expect.stringMatching(/^Error: {2}401: The event in requested index is outdated/),
    ])
  })

  test('exits with 141 when its stdout pipe is closed', async () => {
    const env = { ...process.env, MUSTER_ENDPOINTS: member.url, NODE_COMPILE_CACHE: COMPILE_CACHE }
    const child = spawn(NODE, [MUSTER, 'watch', '-f', '--after-index', `${await storeIndex()}`, '/pipe'], { env })
    onTestFinished(() => {
      child.kill('SIGKILL')
    })
    let isOver: number | null | undefined
    child.on('exit', (code) => {
      isOver = code
    })
    child.stdout.destroy()
    await eventually('the watch to end', async () => {
      await put('/pipe', 'x')
      return isOver !== undefined
    })
    expect(isOver).toBe(141)
  })
})

test('exec-watch runs the command for each change and passes the key and value as environment variables', async () => {
  const from = `${await storeIndex()}`
  await put('/exec/a', 'first')
  await put('/exec/a', 'second')
  const words = [
    'exec-watch',
    '--after-index',
    from,
    '/exec/a',
    '--',
    'sh',
    '-c',
    'echo "$ETCD_WATCH_KEY=$ETCD_WATCH_VALUE"',
  ]
  const child = start(words)
  await child.untilOutput(/=second/)
  await child.untilOutput(/=first/)
  const nothing = await muster(['exec-watch', '--after-index', from, '/exec/a', '--', '/no/such/program'])
  expect([nothing.code, nothing.stderr]).toEqual([1, 'exec: "/no/such/program": executable file not found in $PATH\n'])
})

test('set stores a value from stdin byte for byte', async () => {
  const bytes = Buffer.from('a\0é\n&=%+\n')
  const { code } = await withInput(['set', '/bytes'], bytes)
  const answer = await fetch(`${member.url}/v2/keys/bytes`)
  const { node } = (await answer.json()) as { readonly node: { readonly value: string } }
  expect([code, node.value]).toEqual([0, bytes.toString()])
})

test('user passwd fails for an unknown user instead of creating the user', async () => {
  expect(await withInput(['user', 'passwd', 'nobody'], 'secret\n')).toEqual({
    code: 1,
    stdout: 'New password: \n',
    stderr: 'auth: User nobody does not exist.\n',
  })
})

test('a write that a server may have received is not retried on another server', async () => {
  const seen: string[] = []
  const urls = await Promise.all(
    ['one', 'two'].map(async (name) => {
      const server = createServer((request, response) => {
        seen.push(`${name} ${request.method}`)
        response.destroy()
      })
      await new Promise<void>((done) => server.listen(0, '127.0.0.1', done))
      onTestFinished(() => {
        server.close()
      })
      return `http://127.0.0.1:${(server.address() as AddressInfo).port}`
    }),
  )
  const { code, stderr } = await muster(['--no-sync', '--endpoints', urls.join(), 'set', '/a', '1'])
  expect([code, seen.length]).toEqual([4, 1])
  expect(stderr).toContain('error #0: EOF')
  expect(stderr).toContain('muster: the change may have been made all the same')
  seen.length = 0
  await muster(['--no-sync', '--endpoints', urls.join(), 'get', '/a'])
  expect([...seen].sort()).toEqual(['one GET', 'two GET'])
})

test('reads the password from the first line of stdin and the value from the remaining lines', async () => {
  const said = await withInput(['-u', 'ann', 'set', '/rest'], ' secret \nvalue\nof two lines')
  expect(said).toEqual({ code: 0, stdout: 'Password: \nvalue\nof two lines\n', stderr: '' })
})

test('each password prompt consumes one line of stdin, and a child command receives the rest', async () => {
  const both = await withInput(['-u', 'ann', 'user', 'add', 'two'], 'old\nnew\n')
  expect([both.code, both.stdout]).toEqual([0, 'Password: \nNew password: \nUser two created\n'])
  // Where there is nothing to read both are empty, and the server wants a user to have one.
  const none = await withInput(['-u', 'ann', 'user', 'add', 'none'], '')
  expect([none.code, none.stdout]).toEqual([1, 'Password: \nNew password: \n'])
  const held = await withInput(['-u', 'ann', 'lock', 'rest', '--', 'cat'], 'old\nthe rest\n')
  expect([held.code, held.stdout]).toEqual([0, 'the rest\n'])
})

/** Its command is a line of shell. */
function execWatch(key: string, from: number, script: string, ...flags: readonly string[]): Child {
  return start(['exec-watch', '-r', '--after-index', `${from}`, ...flags, key, '--', 'sh', '-c', script])
}

test('exec-watch skips and reports a value that is too large for the environment or contains a NUL byte', async () => {
  await put('/exec/big', 'x')
  const from = await storeIndex()
  const child = execWatch('/exec', from, 'echo "<$ETCD_WATCH_VALUE>"')
  const blind = execWatch('/exec', from, 'printenv ETCD_WATCH_VALUE || echo "<unset>"', '--no-value')
  for (const value of ['a\0b', 'y'.repeat(200_000), 'small']) await put('/exec/big', value)
  await child.untilOutput(/<small>/)
  expect(child.stdout).toBe('<small>\n')
  await child.untilOutput(/not run for \/exec\/big: .* a zero byte.*\n.* 200017 bytes/)
  await blind.untilOutput(/(<unset>\n){3}/)
})

test('exec-watch runs commands one at a time, reports failures and runs for each key of a deleted directory', async () => {
  const from = await storeIndex()
  for (const value of ['1', '2', '3']) await put('/order/d/a', value)
  await muster(['rm', '-r', '/order/d'])
  // The first command has by far the most work.
  const work = 'if [ "$ETCD_WATCH_VALUE" = 1 ]; then i=0; while [ $i -lt 50000 ]; do i=$((i+1)); done; fi'
  const child = execWatch('/order', from, `${work}; echo $ETCD_WATCH_ACTION $ETCD_WATCH_KEY $ETCD_WATCH_VALUE; exit 3`)
  await child.untilOutput(/(the command for \/order\/d\/a failed with exit status 3.*){4}/s)
  await child.untilOutput(/^delete/m)
  expect(child.stdout).toBe('set /order/d/a 1\nset /order/d/a 2\nset /order/d/a 3\ndelete /order/d/a\n')
})

test('exec-watch resyncs and reports the changes it missed when the history has been purged', async () => {
  for (const name of ['kept', 'changed', 'gone']) await put(`/lost/${name}`, 'old')
  const child = execWatch('/lost', await storeIndex(), 'echo $ETCD_WATCH_ACTION $ETCD_WATCH_KEY $ETCD_WATCH_VALUE')
  await put('/lost/kept', 'seen')
  await child.untilOutput(/seen/)
  // Its stream must end while it is stopped, or the events would wait in its socket.
  child.kill('SIGSTOP')
  onTestFinished(() => child.kill('SIGCONT'))
  await member.kill()
  await member.start()
  await put('/lost/changed', 'new')
  await muster(['rm', '/lost/gone'])
  await muster(['purge', '/lost', '--yes'])
  child.kill('SIGCONT')
  await child.untilOutput(/changed new/)
  expect(child.stdout).toBe('set /lost/kept seen\ndelete /lost/gone\nset /lost/changed new\n')
  expect(child.stderr).toContain('resync')
})

test('set rejects a value that is not UTF-8, both on stdin and as an argument', async () => {
  const piped = await withInput(['set', '/binary'], Buffer.from([0x30, 0x82, 0xff]))
  const script = `exec "$0" "$1" set /binary "$(printf '\\202\\377')"`
  const given = startChild('sh', ['-c', script, NODE, MUSTER], { env: { MUSTER_ENDPOINTS: member.url } })
  expect([piped.code, (await given.exited).code]).toEqual([1, 1])
  for (const { stderr } of [piped, given]) expect(stderr).toContain('value is not UTF-8')
  expect((await fetch(`${member.url}/v2/keys/binary`)).status).toBe(404)
})

test('".." in a key or user name cannot reach another API resource', async () => {
  await put('/dots', 'x')
  expect(await muster(['get', '../../dots'])).toMatchObject({ code: 0, stdout: 'x\n' })
  expect((await muster(['user', 'remove', '../../keys/dots'])).code).toBe(1)
  expect((await fetch(`${member.url}/v2/keys/dots`)).status).toBe(200)
})

/** The endpoint of a cluster of three: the member, one that is gone, and one that has not started. */
async function crowdWithGaps(): Promise<string> {
  const gone = `http://127.0.0.1:${await freePort()}`
  const listing = await fetch(`${member.url}/v2/members`)
  const { members } = (await listing.json()) as { readonly members: readonly object[] }
  const others = [
    { id: 'a1', name: 'a-member-with-a-name-that-is-much-too-long-for-the-table', peerURLs: [], clientURLs: [gone] },
    { id: 'b1', name: '', peerURLs: [], clientURLs: [] },
  ]
  const server = createServer((_request, response) =>
    response
      .setHeader('x-etcd-cluster-id', listing.headers.get('x-etcd-cluster-id'))
      .end(JSON.stringify({ members: [...members, ...others] })),
  )
  await new Promise<void>((done) => server.listen(0, '127.0.0.1', done))
  onTestFinished(() => {
    server.close()
  })
  return `http://127.0.0.1:${(server.address() as AddressInfo).port}`
}

describe('status', () => {
  test('prints an uncoloured table and exits with 0 for a healthy member', async () => {
    const { code, stdout, stderr } = await muster(['status'])
    expect([code, stderr]).toEqual([0, ''])
    expect(stdout).toMatch(
      /^cluster [0-9a-f]+, leader m1, term \d+, index [\d,]+, healthy\n\nNAME +ID +ROLE +RAFT +STORE +LAG/,
    )
    expect(stdout).toMatch(/^m1 +[0-9a-f]+ +leader +\d+ +\d+ +0 +\d+M +\d+M$/m)
    expect(stdout).not.toContain('\x1b')
  })

  test('honours FORCE_COLOR and NO_COLOR', async () => {
    expect((await muster(['status'], { FORCE_COLOR: '1' })).stdout).toContain('\x1b[1mNAME')
    expect((await muster(['status'], { NO_COLOR: '1' })).stdout).not.toContain('\x1b')
  })

  test('prints JSON with --json or -o json', async () => {
    const [one, other] = [await muster(['status', '--json']), await muster(['-o', 'json', 'status'])]
    for (const { stdout } of [one, other]) {
      expect(JSON.parse(stdout)).toMatchObject({
        healthy: true,
        members: [{ name: 'm1', lag: 0, problem: '', learner: false, storageBytes: expect.any(Number) }],
        alarms: [],
      })
    }
  })

  test('lists unreachable and unstarted members and exits with 5', async () => {
    const endpoints = await crowdWithGaps()
    const { code, stdout } = await muster(['status', '--endpoints', endpoints])
    expect(code).toBe(5)
    expect(stdout).toContain('UNHEALTHY')
    expect(stdout).toMatch(/^! member a-member-with-.* cannot be\s+asked, /m)
    expect(stdout).toContain('! member b1 was added and has not started')
    expect(Math.max(...stdout.split('\n').map((line) => line.length))).toBeLessThanOrEqual(80)
    const health = await muster(['cluster-health', '--endpoints', endpoints])
    expect([health.code, health.stderr]).toEqual([5, expect.stringMatching(/^muster: hint: .* muster status .*\n$/)])
    expect(health.stdout).toMatch(/^member a1 is unreachable: \[http.*\] are all unreachable$/m)
    expect(health.stdout).toContain(
      'member b1 is unreachable: no available published client urls\ncluster is degraded\n',
    )
  })

  test('exits with 2 and prints MUSTER_CLIENT_TIMEOUT when no endpoint responds in time', async () => {
    const silent = await startOdd(() => undefined)
    const { code, stdout, stderr } = await muster(['status', '--timeout', '100ms', '--endpoints', silent.url])
    expect([code, stdout]).toEqual([2, ''])
    expect(stderr).toMatch(/did not answer in time \(MUSTER_CLIENT_TIMEOUT\)$/m)
  })

  test('exits with 2 when no endpoint is reachable', async () => {
    const { code, stdout, stderr } = await muster(['status', '--endpoints', `127.0.0.1:${await freePort()}`])
    expect([code, stdout]).toEqual([2, ''])
    expect(stderr).toMatch(/^muster: cannot reach http.*\(MUSTER_CLIENT_UNREACHABLE\)$/m)
  })
})

test('treats a null clientURLs list in a server response as empty', async () => {
  const members = [{ id: 'f4a457008d1441f2', name: '', peerURLs: ['http://m:1'], clientURLs: null }]
  const { url } = await startOdd((_request, response) => response.end(JSON.stringify({ members, id: 'f4' })))
  const unstarted = 'f4a457008d1441f2[unstarted]: peerURLs=http://m:1\n'
  expect(await muster(['--endpoints', url, '--no-sync', 'member', 'list'])).toMatchObject({
    code: 0,
    stdout: unstarted,
    stderr: '',
  })
  const { code, stdout, stderr } = await muster(['--endpoints', url, 'cluster-health'])
  expect([code, stderr]).toEqual([5, ''])
  expect(stdout).toContain('is unreachable: no available published client urls')
})
