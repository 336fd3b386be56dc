/** Tests the small parts of a transfer: hidden paths, in-order key names, the worker pool, retries and path mapping. */
import { expect, test } from 'vitest'
import { HiddenPaths } from '../../../src/agents/transfer/hidden.ts'
import { inOrderIndex } from '../../../src/agents/transfer/in-order.ts'
import { Retrier } from '../../../src/agents/transfer/retry.ts'
import { PathMap } from '../../../src/agents/transfer/tree.ts'
import { WorkerPool } from '../../../src/agents/transfer/worker-pool.ts'
import { ApiError, ClientError } from '../../../src/client/errors.ts'
import { eventually } from '../../support/eventually.ts'

test('records the path up to each segment that starts with "_" as hidden, and reports it as new only once', () => {
  const places = new HiddenPaths(['/_named', '/outside/_x'], '/')
  expect(places.observe('/a/b/c')).toBe(false)
  expect(places.observe('/a/_h/b/_i/c')).toBe(true)
  expect(places.observe('/a/_h/other')).toBe(false)
  expect(places.observe('/_k')).toBe(true)
  expect(places.observe('/not_hidden/x_')).toBe(false)
  expect(places.all).toEqual(['/_named', '/outside/_x', '/a/_h', '/a/_h/b/_i', '/_k'])
})

test('a hidden path that the listing of another one covers is not listed separately', () => {
  const places = new HiddenPaths(['/_a', '/_a/b', '/_a/b/c', '/_a/b/_h', '/plain', '/d/_e'], '/')
  expect(places.toListSeparately).toEqual(['/_a', '/_a/b/_h', '/d/_e'])
  expect(new HiddenPaths(['/_app/x', '/_app/_y'], '/_app').toListSeparately).toEqual(['/_app/_y'])
})

test('in-order key names are recognized by their format and by being close to the store index', () => {
  expect(inOrderIndex('/q/00000000000000001229', 1229)).toBe(1229)
  expect(inOrderIndex('/q/00000000000000001229', 300)).toBe(1229)
  for (const path of ['/q/0000000000000001229', '/00000000000000001229/a', '/q/000000000000000012x9', '/a', '/']) {
    expect(inOrderIndex(path, 2000), path).toBe(0)
  }
  const milliseconds = '/times/00000001793318400000'
  expect(inOrderIndex(milliseconds, 50_000)).toBe(0)
  expect(inOrderIndex('/q/99999999999999999999', 50_000)).toBe(0)
})

test('only hidden paths below the prefix are tracked, even if the prefix itself is hidden', () => {
  const places = new HiddenPaths(['/_app/_x', '/other/_y'], '/_app')
  places.observe('/_app/a/_z/k')
  expect(places.all).toEqual(['/_app/_x', '/_app/a/_z'])
})

test('hidden paths beyond 10,000 are counted but not stored', () => {
  const places = new HiddenPaths([], '/')
  for (let n = 0; n < 10_005; n++) places.observe(`/_${n}`)
  expect([places.all.length, places.droppedCount]).toEqual([10_000, 5])
})

test('the worker pool limits concurrency, and rejects further tasks after a failure', async () => {
  const workers = new WorkerPool(3)
  let running = 0
  let most = 0
  const go: (() => void)[] = []
  const task = async (): Promise<void> => {
    running += 1
    most = Math.max(most, running)
    await new Promise<void>((done) => go.push(done))
    running -= 1
  }
  const adding = (async () => {
    for (let n = 0; n < 9; n++) await workers.add(task)
    await workers.drain()
  })()
  await eventually('all lanes to be busy', () => running === 3)
  while (go.length > 0 || running > 0) {
    go.shift()?.()
    await new Promise((done) => setImmediate(done))
  }
  await adding
  expect(most).toBe(3)

  const failing = new WorkerPool(1)
  await failing.add(async () => Promise.reject(new Error('no')))
  await failing.waitUntilIdle()
  await expect(failing.add(task)).rejects.toThrow('no')
  await expect(failing.drain()).rejects.toThrow('no')
})

test('transient errors are retried, and permanent errors fail immediately', async () => {
  const over = new AbortController()
  const waits: string[] = []
  const retry = new Retrier('target', 5_000, over.signal, ({ message }) => waits.push(message))
  const away = new ClientError('MUSTER_CLIENT_UNREACHABLE', 'away', { definite: true, retriable: true })
  let calls = 0
  const result = await retry.run(async () => {
    calls += 1
    if (calls < 3) throw away
    return calls
  })
  expect([result, waits]).toEqual([3, ['away', 'away']])
  const failing = async (error: Error): Promise<never> => {
    throw error
  }
  const limit = new ApiError(500, 300, 'Raft Internal Error', 'etcdserver: too many requests (keyBytesMax reached)', 0)
  await expect(retry.run(() => failing(limit))).rejects.toBe(limit)
  const missing = new ApiError(404, 100, 'Key not found', '/a', 1)
  await expect(retry.run(() => failing(missing))).rejects.toBe(missing)
  const short = new Retrier('target', 0, over.signal, () => undefined)
  await expect(short.run(() => failing(away))).rejects.toMatchObject({
    code: 'MUSTER_TRANSFER_TARGET_GONE',
    cause: away,
  })
  over.abort(new Error('enough'))
  await expect(retry.run(async () => 1)).rejects.toThrow('enough')
})

test.each([
  ['/', '/', '/a/b', '/a/b'],
  ['/a', '/a', '/a', '/a'],
  ['/a', '/x/y', '/a', '/x/y'],
  ['/a', '/x/y', '/a/b', '/x/y/b'],
  ['/a', '/', '/a/b', '/b'],
  ['/', '/x', '/a/b', '/x/a/b'],
  ['/a', '/x', '/ab', undefined],
  ['/a', '/x', '/', undefined],
])('mapping the subtree %s to %s translates %s to %s, and back', (from, to, path, expected) => {
  const paths = new PathMap(from, to)
  expect(paths.toTarget(path)).toBe(expected)
  if (expected !== undefined) expect(paths.toSource(expected)).toBe(path)
})
