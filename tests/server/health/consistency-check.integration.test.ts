/** Tests the leader's comparison of member data. A difference raises an alarm on the affected members, and there are no false alarms. */
import { expect, test } from 'vitest'
import type { ComparisonHandlers, DigestAtIndex } from '../../../src/peer/comparison.ts'
import { applyAll, type ComparedTree, comparedTrees } from '../../support/compared-trees.ts'
import { eventually } from '../../support/eventually.ts'
import { command, ttl } from '../../support/store-rig.ts'

/** Waits until the leader has compared so many times more. */
async function compared(leader: ComparedTree, times = 2): Promise<void> {
  const before = leader.verdicts.length
  await eventually('further comparisons', () => leader.verdicts.length >= before + times)
}

function alarms(trees: readonly ComparedTree[]): readonly (string | undefined)[] {
  return trees.map((tree) => tree.alarm)
}

test('lagging followers compare as consistent while keys are written and expire', async () => {
  const trees = await comparedTrees({ a: {}, b: {}, c: {} })
  const [leader, ...followers] = trees as [ComparedTree, ...ComparedTree[]]
  let count = 0
  const late: (() => void)[] = []
  // Each follower is some entries behind, and one of them more than the other.
  const writes = setInterval(() => {
    count += 1
    const clockMs = leader.rig.clockMs + 5
    const write = count % 7 === 0 ? undefined : command.set(`/k${count % 50}`, `${count}`, { ttl: ttl(20) })
    const apply = (tree: ComparedTree): void => {
      tree.rig.expireAt(clockMs)
      tree.rig.apply(write)
    }
    apply(leader)
    late.push(() => apply(followers[0] as ComparedTree))
    late.push(() => apply(followers[1] as ComparedTree))
    while (late.length > 6) late.shift()?.()
  }, 2)
  try {
    await eventually('three comparisons of all', () => leader.verdicts.filter((one) => one === 'abc').length >= 3)
  } finally {
    clearInterval(writes)
  }
  // On a busy machine, a comparison may skip a member. But none finds a difference.
  for (const verdict of leader.verdicts) expect(verdict).toMatch(/^ab?c?$/)
  expect(alarms(trees)).toEqual([undefined, undefined, undefined])
})

test('a member with different data raises an alarm on itself and the leader until it is repaired', async () => {
  const trees = await comparedTrees({ a: {}, b: {}, c: {} })
  const [leader, , odd] = trees as [ComparedTree, ComparedTree, ComparedTree]
  for (const name of ['1', '2', '3']) applyAll(trees, command.set(`/k${name}`, 'x'))
  await compared(leader)
  expect(alarms(trees)).toEqual([undefined, undefined, undefined])

  const index = leader.rig.store.appliedIndex + 1
  for (const tree of trees) tree.rig.apply(command.set('/k2', tree === odd ? 'lost' : 'kept'))
  await eventually('the alarm on both', () => leader.alarm !== undefined && odd.alarm !== undefined)
  const says = `mc holds other data than ma and mb at index ${index} of the log: remove it from the cluster and add it again with an empty data directory`
  expect(alarms(trees)).toEqual([says, undefined, says])
  const [parting] = leader.peer.log.matching('error', 'the first difference')
  expect(parting?.fields).toEqual({ index, member: 'c', after: '/k1', upTo: '/k2' })

  // Told once, however often it is found.
  applyAll(trees, command.set('/k3', 'y'))
  await compared(leader)
  expect(alarms(trees)).toEqual([says, undefined, says])
  expect(leader.peer.log.matching('error', 'MUSTER_DATA_DIFFERS')).toHaveLength(1)

  applyAll(trees, command.set('/k2', 'mended'))
  await eventually('no alarm', () => alarms(trees).every((alarm) => alarm === undefined))
})

test('the alarm names all differing members when no majority agrees', async () => {
  const trees = await comparedTrees({ a: {}, b: {} })
  for (const tree of trees) tree.rig.apply(command.set('/k', tree.id))
  await eventually('the alarm on both', () => !alarms(trees).includes(undefined))
  expect(trees[1]?.alarm).toMatch(/^ma and mb hold different data at index 3 of the log, and no majority agrees/)
})

test('the alarm for a divergent member stays while it is unreachable, and clears when it is removed', async () => {
  const trees = await comparedTrees({ a: {}, b: {}, c: {} })
  const [leader, other, odd] = trees as [ComparedTree, ComparedTree, ComparedTree]
  for (const tree of trees) tree.rig.apply(command.set('/k', tree === odd ? 'lost' : 'kept'))
  await eventually('the alarm on both', () => leader.alarm !== undefined && odd.alarm !== undefined)
  await odd.peer.close()
  await eventually('the others are compared', () => leader.verdicts.at(-1) === 'ab')
  await compared(leader)
  expect(leader.alarm).toBeDefined()
  // Once it is removed, it is nobody's concern.
  for (const { rig } of [leader, other]) rig.apply({ kind: 'removeMember', id: odd.id })
  await eventually('no alarm', () => leader.alarm === undefined)
})

test('retries the comparison at a later index when a member has already passed the requested one', async () => {
  const asked: number[] = []
  const port: ComparisonHandlers = {
    digestAt: async (index, signal) => {
      asked.push(index)
      return asked.length <= 2 ? 'passed' : (late as ComparedTree).comparisons.digestAt(index, signal)
    },
    onComparisonResult: (verdict) => (late as ComparedTree).comparisons.onComparisonResult(verdict),
  }
  const trees = await comparedTrees({ a: {}, b: {}, c: { port } })
  const [leader, , late] = trees as [ComparedTree, ComparedTree, ComparedTree]
  await compared(leader, 1)
  expect(leader.verdicts[0]).toBe('abc')
  expect(asked.length).toBeGreaterThanOrEqual(3)
})

const digest: DigestAtIndex = { index: 1, digest: '0'.repeat(64), spacing: 1, sums: [] }
const judged = (): void => {}

test.each<[string, ComparisonHandlers]>([
  ['replies for another index', { digestAt: async () => digest, onComparisonResult: judged }],
  [
    'sends a malformed reply',
    { digestAt: async (index) => ({ ...digest, index, digest: 'equal' }), onComparisonResult: judged },
  ],
  [
    'sends an oversized reply',
    {
      digestAt: async (index) => ({ ...digest, index, sums: new Array(10_000).fill(1e9) }),
      onComparisonResult: judged,
    },
  ],
  ['fails', { digestAt: () => Promise.reject(new Error('no')), onComparisonResult: judged }],
  ['does not reply', { digestAt: () => new Promise(() => {}), onComparisonResult: judged }],
  ['is behind', { digestAt: async () => 'behind', onComparisonResult: judged }],
])('the comparison skips a member that %s', async (_what, port) => {
  const trees = await comparedTrees({ a: {}, b: {}, c: { port } })
  const [leader] = trees as [ComparedTree]
  applyAll(trees, command.set('/k', 'x'))
  await compared(leader)
  expect(new Set(leader.verdicts)).toEqual(new Set(['ab']))
  expect(alarms(trees)).toEqual([undefined, undefined, undefined])
  expect(trees.flatMap(({ peer }) => peer.log.matching('warn', ''))).toEqual([])
})
