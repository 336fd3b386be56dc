/**
 * Moves a key or a directory, in one transaction if possible.
 *
 * Otherwise it uses an order that cannot lose data: copy everything, verify the copies, and then delete only the keys that have not changed
 * in the meantime.
 */
import type { TxnChange } from '../../../src/client/keys/changes.ts'
import type { ClusterTarget } from '../../api/http.ts'
import { getKey, type KeyNode } from '../../api/keys.ts'
import { V2ErrorCode } from '../../api/messages.ts'
import type { Job, Report } from './job.ts'
import { deleteExactly, lookUp, putChange, setChange } from './single-changes.ts'
import { readSubtree } from './subtree.ts'

/** The maximum number of nodes in a move without a transaction. Each node costs four requests. */
const MOVED_NODES_MAX = 20_000
/** A directory is not empty if it has hidden keys that were not listed. */
const CONFLICTS = [V2ErrorCode.compareFailed, V2ErrorCode.notEmpty]

/** @throws HttpApiError if the target exists. Nothing has been written then. */
export async function move(cluster: ClusterTarget, job: Job, source: KeyNode, to: string): Promise<Report | undefined> {
  const from = source.key
  const copyOf = (node: KeyNode) => ({ ...setChange(node), key: to + node.key.slice(from.length), prevExist: false })
  const { all, isApplied } = await job.transact(cluster, `move ${from} to ${to}`, CONFLICTS, async () => {
    const listing = source.dir === true ? await readSubtree(cluster, from, job.signal) : undefined
    const top = listing?.top ?? (await getKey(cluster, from, {}, job.signal)).node
    const all = [top, ...(listing?.nodes ?? [])]
    // Delete recursively only if hidden keys were listed. Otherwise keys that this user cannot see would be lost.
    const deletes: readonly TxnChange[] = listing?.includesHiddenKeys
      ? [{ action: 'delete', key: from, recursive: true }]
      : all.toReversed().map(({ key, dir }) => ({ action: 'delete', key, dir: dir === true }))
    const condition = listing ? { unchangedSince: listing.index } : { prevIndex: top.modifiedIndex }
    return { all, conditions: [{ key: from, ...condition }], changes: [...all.map(copyOf), ...deletes] }
  })
  if (isApplied) return undefined
  if (all.length > MOVED_NODES_MAX + 1) {
    const limit = MOVED_NODES_MAX.toLocaleString('en')
    throw new Error(`The console moves at most ${limit} keys at a time. Move the subdirectories one by one.`)
  }

  const copies = new Map<KeyNode, KeyNode>()
  const halfCopied = `${from} is complete, and ${to} holds only a part of it. Delete ${to} before you move again.`
  await job.each({ verb: 'Copying', ifUnfinished: halfCopied }, all, async (node) => {
    copies.set(node, await putChange(cluster, copyOf(node)))
  })

  const kept: string[] = []
  const gone: string[] = []
  const doubtful: string[] = []
  const halfDeleted = `Everything was copied to ${to}, but a part of ${from} is still there. Check it for newer values, and delete it.`
  await job.each({ verb: 'Deleting', ifUnfinished: halfDeleted }, all, async (node) => {
    const copy = copies.get(node) as KeyNode
    const [original, found] = await Promise.all([node, copy].map((each) => lookUp(cluster, each, job.signal)))
    if (original === 'missing') {
      // A key that another client has deleted must not come back at the new path.
      if ((await deleteExactly(cluster, copy)) !== 'kept') gone.push(node.key)
      return
    }
    const outcome =
      typeof found === 'object' && found.value === copy.value ? await deleteExactly(cluster, node) : 'kept'
    if (outcome === 'kept') kept.push(node.key)
    // A proxy that repeats our own delete after a failover gets this answer too, so the copy has to stay.
    if (outcome === 'missing') doubtful.push(copy.key)
  })
  if (kept.length + gone.length + doubtful.length === 0) return undefined
  return {
    title: kept.length > 0 ? 'Partly moved' : 'Moved',
    summary: `${from} was moved to ${to}, with these exceptions.`,
    lists: [
      ['These changed during the move or are not empty, so they also remain at the old path:', kept],
      ['These were deleted or expired during the move, so they are not at the new path:', gone],
      ['Somebody may have deleted these just as they were moved. Check that they belong at the new path:', doubtful],
    ],
  }
}
