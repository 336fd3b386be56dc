/** Deletes a directory, but no key and no value that the user was not shown. */
import type { ClusterTarget } from '../../api/http.ts'
import type { KeyNode } from '../../api/keys.ts'
import { V2ErrorCode } from '../../api/messages.ts'
import type { Job, Plan, Report } from './job.ts'
import { deleteShown } from './single-changes.ts'
import { readSubtree, type SubtreeListing } from './subtree.ts'

const CONFLICTS = [V2ErrorCode.compareFailed, V2ErrorCode.notEmpty, V2ErrorCode.notFound]

/** @param show Receives the new listing if it has something that `shown` lacks. Nothing is deleted then. */
export async function removeDirectory(
  cluster: ClusterTarget,
  job: Job,
  shown: SubtreeListing,
  show: (listing: SubtreeListing) => void,
): Promise<Report | undefined> {
  const path = shown.top.key
  // Values are compared instead of indexes, because each renewal of a TTL changes the index.
  const values = new Map([shown.top, ...shown.nodes].map(({ key, value }) => [key, value]))
  const { all, isApplied } = await job.transact(cluster, `delete ${path}`, CONFLICTS, async (attempt) => {
    const listing = await readSubtree(cluster, path, job.signal)
    const all = [listing.top, ...listing.nodes]
    const changed = all.find(({ key, value }) => !values.has(key) || values.get(key) !== value)
    if (changed !== undefined) {
      show(listing)
      throw new Error(
        `Nothing was deleted: ${changed.key} changed meanwhile. Look at the new count, then decide again.`,
      )
    }
    // A recursive delete is one event for watchers. But it takes unlisted keys along, and a renewal fails its condition.
    if (!listing.includesHiddenKeys || attempt > 1) return { all, ...planSingleDeletes(all) }
    const conditions = [{ key: path, unchangedSince: listing.index }]
    return { all, conditions, changes: [{ action: 'delete' as const, key: path, recursive: true }] }
  })
  if (isApplied) return undefined

  const kept: string[] = []
  const ifUnfinished = `Only a part of ${path} was deleted. Delete it again to remove the rest.`
  await job.each({ verb: 'Deleting', ifUnfinished }, all, async (node) => {
    if ((await deleteShown(cluster, node)) !== undefined) kept.push(node.key)
  })
  if (kept.length === 0) return undefined
  return {
    title: 'Partly deleted',
    summary:
      'Keys that changed meanwhile were kept, and so were hidden keys that could not be listed. muster rm --recursive deletes those too.',
    lists: [['These remain:', kept]],
  }
}

function planSingleDeletes(all: readonly KeyNode[]): Plan {
  return {
    conditions: all.map(({ key, value, ttl, modifiedIndex }) =>
      ttl === undefined || value === undefined ? { key, prevIndex: modifiedIndex } : { key, prevValue: value },
    ),
    changes: all.toReversed().map(({ key, dir }) => ({ action: 'delete', key, dir: dir === true })),
  }
}
