/**
 * Tests that replaying an entry of etcd's log has the same effect as in etcd, and uses the same number of store indexes.
 * `tests/diff/takeover-random.test.ts` compares against a real etcd.
 */
import { describe, expect, test } from 'vitest'
import type { EtcdData } from '../../../src/disk/etcd/read-etcd.ts'
import { keysOf, membersOf } from '../../../src/disk/etcd/rows.ts'
import { readForTakeover } from '../../../src/disk/etcd/take-over.ts'
import { startServer } from '../../../src/entry/server.ts'
import { freePort } from '../../support/free-port.ts'
import {
  add,
  addLearner,
  dataDirOf,
  type Entry,
  message,
  peerUrl,
  promote,
  remove,
  request,
  SELF,
  update,
  version,
  writeSnapshot,
} from './written-log.ts'

/** Takes two indexes. */
const FOUNDING = [add(SELF), version('3.4.0')]

async function read(entries: readonly Entry[]): Promise<EtcdData> {
  return readForTakeover(await dataDirOf(entries), false)
}

function keys(data: EtcdData): readonly string[] {
  return [...keysOf(data)].filter(({ dir }) => !dir).map(({ key }) => key)
}

describe('replay of membership changes', () => {
  function shown(data: EtcdData): object {
    return { index: data.store.index, voters: data.voters, learners: data.learners, members: membersOf(data) }
  }

  test.each<readonly [string, readonly Entry[], Entry]>([
    ['adding a peer URL that is taken', [], add(2, SELF)],
    ['adding a learner at a peer URL that is taken', [], addLearner(2, SELF)],
    ['adding an id that is taken', [addLearner(2)], add(2, 3)],
    ['adding an id that was removed', [add(2), remove(2)], add(2)],
    ['adding a second learner', [addLearner(2)], addLearner(3)],
    ['removing an unknown member', [], remove(2)],
    ['removing a member twice', [add(2), remove(2)], remove(2)],
    ['updating the peer URL of an unknown member', [], update(2, 2)],
    ['updating a member to a peer URL that is taken', [add(2)], update(2, SELF)],
    ['promoting an unknown member', [], promote(2)],
    ['promoting a voter', [add(2)], promote(2)],
    ['promoting a learner whose peer URL was updated', [addLearner(2), update(2, 3)], promote(2)],
    ['publishing the name of a removed member', [add(2), remove(2)], request('PUT', '/0/members/2/attributes', '{}')],
  ])('ignores an invalid change: %s', async (_, before, refused) => {
    const expected = shown(await read([...FOUNDING, ...before]))
    expect(shown(await read([...FOUNDING, ...before, refused]))).toEqual(expected)
  })

  test.each<readonly [string, readonly Entry[], number, readonly string[], readonly string[]]>([
    ['added', [addLearner(2)], 3, ['1'], ['2']],
    ['given a new peer URL', [addLearner(2), update(2, 3)], 4, ['1'], ['2']],
    ['promoted', [addLearner(2), promote(2)], 4, ['1', '2'], []],
    ['removed', [addLearner(2), remove(2)], 5, ['1'], []],
    ['promoted before a second learner was added', [addLearner(2), promote(2), addLearner(3)], 5, ['1', '2'], ['3']],
  ])(
    "matches etcd's store index, voters and learners for a learner that was %s",
    async (_, entries, index, voters, learners) => {
      expect(shown(await read([...FOUNDING, ...entries]))).toMatchObject({ index, voters, learners })
    },
  )

  test("keeps peer URLs on promotion, and accepts an update to a member's current peer URL", async () => {
    const data = await read([...FOUNDING, addLearner(2), promote(2), update(SELF, SELF)])
    expect(membersOf(data).find(({ id }) => id === '2')?.peerURLs).toEqual([peerUrl(2)])
    expect(data.store.index).toBe(5)
  })

  test('keeps a learner as a learner after the takeover, and the voter serves without it', async () => {
    const dataDir = await dataDirOf([...FOUNDING, addLearner(2, await freePort())])
    await using server = await startServer({ dataDir })
    expect(await (await fetch(`${server.url}/muster/v1/status`)).json()).toMatchObject({ learners: ['2'] })
  })

  test("refuses a learner's data directory, with an error that advises moving the voters first", async () => {
    await expect(read([add(2), version('3.4.0'), addLearner(SELF)])).rejects.toThrow(
      /member 1 is a learner; move the voting members to muster first/,
    )
  })
})

describe('logs written by older etcd versions', () => {
  const queue = [request('POST', '/1/jobs', 'done'), request('POST', '/1/jobs', 'open')]

  test.each<readonly [string, readonly Entry[], readonly string[]]>([
    ['2.0', [...queue, request('DELETE', '/1/jobs/2')], ['/jobs/3']],
    ['2.1', [version('2.1.0'), ...queue, request('DELETE', '/1/jobs/3')], ['/jobs/4']],
    [
      '2.2',
      [version('2.2.0'), ...queue, request('DELETE', '/1/jobs/00000000000000000003')],
      ['/jobs/00000000000000000004'],
    ],
    ['2.1, upgraded to 2.2', [version('2.1.0'), ...queue.slice(1), version('2.2.0')], ['/jobs/00000000000000000003']],
  ])('name in-order keys as etcd %s did', async (_, entries, expected) => {
    expect(keys(await read([add(SELF), ...entries]))).toEqual(expected)
  })

  test.each([request('PUT', '/1/key', 'new', { 6: 'other', 8: 1 }), request('DELETE', '/1', '', { 12: 1 })])(
    'are refused if they hold a request that etcd 2.0.x releases apply differently (case %#)',
    async (entry) => {
      const entries = [add(SELF), request('PUT', '/1/key', 'old'), entry]
      await expect(read(entries)).rejects.toThrow(/etcd 2\.0 wrote them.*muster import --from/)
      expect(keys(await read([version('2.1.0'), ...entries]))).toEqual(['/key'])
    },
  )

  test('are accepted if all etcd 2.0.x releases apply their conditional writes the same way', async () => {
    const data = await read([
      ...[add(SELF), request('PUT', '/1/key', 'old'), request('PUT', '/1/key', 'new', { 6: 'old', 8: 1 })],
      ...[request('PUT', '/1/key', 'x', { 6: 'other' }), request('PUT', '/1/none', 'x', { 6: 'other', 8: 1 })],
    ])
    expect(data.store.keys.find('/key')?.value).toBe('new')
  })
})

describe("log entries of etcd's v3 API", () => {
  const key = message({ 1: 'key' })
  const entry = (field: number, inner: Uint8Array): Entry => ({
    data: message({ [field]: inner, 100: message({ 1: 7 }) }),
  })

  test.each([
    ['an alarm list request, as sent by etcdctl endpoint health', entry(10, message({}))],
    ['a read', entry(3, key)],
    ['a deletion', entry(5, key)],
    ['a read-only transaction', entry(6, message({ 2: message({ 1: key }) }))],
    ['a compaction', entry(7, message({ 1: 1 }))],
    ['a lease', entry(8, message({ 1: 60 }))],
    ['a login', entry(1012, key)],
  ])('do not block the takeover or use a store index: %s', async (_, harmless) => {
    expect((await read([...FOUNDING, harmless])).store.index).toBe(2)
  })

  test.each([
    ['a put', entry(4, key)],
    ['a put in a transaction', entry(6, message({ 3: message({ 2: key }) }))],
    ['a put in a nested transaction', entry(6, message({ 2: message({ 4: message({ 2: message({ 2: key }) }) }) }))],
  ])('block the takeover if they write a key: %s', async (_, put) => {
    await expect(read([...FOUNDING, put])).rejects.toThrow(/--leave-api3-keys/)
  })

  test('use one store index each for the cluster version and for member attributes', async () => {
    const attributes = message({ 1: SELF, 2: message({ 1: 'one', 2: peerUrl(9) }) })
    const data = await read([add(SELF), entry(1300, message({ 1: '3.5.0' })), entry(1301, attributes)])
    expect(data.store.index).toBe(3)
    expect(membersOf(data)).toMatchObject([{ name: 'one', clientURLs: [peerUrl(9)] }])
  })
})

describe('log entries that a later leader replaced', () => {
  const entries = [...FOUNDING, request('PUT', '/1/three'), request('PUT', '/1/four')]

  test("are ignored when the new leader's entries end at the snapshot", async () => {
    const dataDir = await dataDirOf([...entries, { ...request('PUT', '/1/other'), index: 3, term: 2 }])
    await writeSnapshot(dataDir, 2, 3)
    expect(keys(await readForTakeover(dataDir, false))).toEqual([])
  })

  test('are ignored when the new leader sent a snapshot', async () => {
    const dataDir = await dataDirOf(entries)
    await writeSnapshot(dataDir, 2, 3)
    const data = await readForTakeover(dataDir, false)
    expect({ keys: keys(data), index: data.index, term: data.term }).toEqual({ keys: [], index: 3, term: 2 })
  })
})
