/** The part of a purge that concerns the copies of values which rollouts keep in the store. `src/rollout/purge.ts` decides. */
import { type Purged, purgeLane } from '../../rollout/purge.ts'
import { groupOf, keysOf, type LaneKey, laneOf, ROLLOUTS, VALUES } from '../../rollout/records.ts'
import type { Node } from '../../store/tree/node.ts'
import type { Denial, Permit } from '../access/permit.ts'
import { readTransaction } from '../changes/transaction-body.ts'
import { HTTP_LIMITS } from '../limits.ts'
import type { MemberPort, WriteAnswer } from '../ports.ts'
import type { RouteContext } from '../routing/context.ts'

/** A lead may write between the plan and its transaction. */
const ATTEMPTS_MAX = 10

/** @returns the groups that may still have an old value. */
export async function purgeRollouts(
  { member, log }: RouteContext,
  permit: Permit,
  key: string,
): Promise<readonly string[]> {
  const purged = { key, indexOf: (path: string) => member.store.tree.find(path)?.modifiedIndex }
  const left = new Set<string>()
  for (const node of childrenOf(member.store.tree.find(VALUES)).flatMap(childrenOf)) {
    const directory = ROLLOUTS + node.key.slice(VALUES.length)
    // A service may write anything there, and must not keep root from purging the rest.
    const isClean = await clean(member, permit, directory, purged).catch((error: Error) =>
      log.warn({ directory, error: error.name }, 'cannot purge the versions of a rollout'),
    )
    if (isClean !== true) left.add(groupOf({ directory }))
  }
  return [...left]
}

async function clean(member: MemberPort, permit: Permit, directory: string, purged: Purged): Promise<boolean> {
  for (let attempt = 1; attempt <= ATTEMPTS_MAX; attempt += 1) {
    const { tree } = member.store
    const own = tree.find(directory)
    const lane = laneOf(directory, [own, ...childrenOf(own)].flatMap(filesIn))
    const stored = filesIn(tree.find(keysOf(directory).values('').slice(0, -1)))
    const decision = purgeLane(lane, new Map(stored.map(({ path, value }) => [path, value])), purged)
    if (decision === 'needed') return false
    if (decision.changes.length === 0) return true
    const command = readTransaction(decision, HTTP_LIMITS, member.wallNowMs())
    const answer = await new Promise<WriteAnswer | Denial>((done) => permit.write(command, done, false))
    if (!('code' in answer)) return answer.ok
  }
  return false
}

function childrenOf(node: Node | undefined): readonly Node[] {
  return [...(node?.children?.values() ?? [])]
}

function filesIn(node: Node | undefined): readonly LaneKey[] {
  return childrenOf(node).flatMap(({ key: path, value, modifiedIndex }) =>
    value === undefined ? [] : { path, value, modifiedIndex },
  )
}
