/**
 * Purges the copies of a key's values that rollouts keep in the store. They are kept per cohort: the participants of a rollout group that
 * follow the same paths. `src/rollout/purge.ts` decides what to remove.
 */
import { type PurgedKey, purgeCohort } from '../../rollout/purge.ts'
import { type CohortKey, cohortKeysOf, groupOf, parseCohort, ROLLOUTS_DIR, VALUES_DIR } from '../../rollout/records.ts'
import type { Node } from '../../store/tree/node.ts'
import type { AccessDenial, Permit } from '../access/permit.ts'
import { parseTransaction } from '../changes/transaction-body.ts'
import { HTTP_LIMITS } from '../limits.ts'
import type { ClusterWriteResult, MemberPort } from '../ports.ts'
import type { RouteContext } from '../routing/context.ts'

/** A rollout's coordinator may write between the plan and its transaction, so the purge is retried. */
const ATTEMPTS_MAX = 10

/** @returns The rollout groups that may still hold an old value. */
export async function purgeRollouts(
  { member, log }: RouteContext,
  permit: Permit,
  key: string,
): Promise<readonly string[]> {
  const purged = { key, indexOf: (path: string) => member.store.tree.find(path)?.modifiedIndex }
  const remaining = new Set<string>()
  for (const node of childrenOf(member.store.tree.find(VALUES_DIR)).flatMap(childrenOf)) {
    const directory = ROLLOUTS_DIR + node.key.slice(VALUES_DIR.length)
    // A service may write arbitrary data there, and that must not keep root from purging the other groups.
    const isClean = await purgeDirectory(member, permit, directory, purged).catch((error: Error) =>
      log.warn({ directory, error: error.name }, 'cannot purge the versions of a rollout'),
    )
    if (isClean !== true) remaining.add(groupOf({ directory }))
  }
  return [...remaining]
}

async function purgeDirectory(
  member: MemberPort,
  permit: Permit,
  directory: string,
  purged: PurgedKey,
): Promise<boolean> {
  for (let attempt = 1; attempt <= ATTEMPTS_MAX; attempt += 1) {
    const { tree } = member.store
    const cohortNode = tree.find(directory)
    const cohort = parseCohort(directory, [cohortNode, ...childrenOf(cohortNode)].flatMap(filesIn))
    const stored = filesIn(tree.find(cohortKeysOf(directory).values('').slice(0, -1)))
    const decision = purgeCohort(cohort, new Map(stored.map(({ path, value }) => [path, value])), purged)
    if (decision === 'oldValueNeeded') return false
    if (decision.changes.length === 0) return true
    const command = parseTransaction(decision, HTTP_LIMITS, member.wallNowMs())
    const result = await new Promise<ClusterWriteResult | AccessDenial>((done) => permit.write(command, done, false))
    if (!('code' in result)) return result.ok
  }
  return false
}

function childrenOf(node: Node | undefined): readonly Node[] {
  return [...(node?.children?.values() ?? [])]
}

function filesIn(node: Node | undefined): readonly CohortKey[] {
  return childrenOf(node).flatMap(({ key: path, value, modifiedIndex }) =>
    value === undefined ? [] : { path, value, modifiedIndex },
  )
}
