/**
 * Manages a folder of snapshots that are named after their start times: naming, finding the newest, and pruning.
 *
 * Files with other names are ignored.
 */

import { readdir, rm, stat } from 'node:fs/promises'
import { join } from 'node:path'
import { DRAFT_SUFFIX } from '../../platform/replace-file.ts'
import { readSnapshotHeader } from './contents.ts'
import { findEarlierClusters, type NamedHeader } from './earlier-clusters.ts'
import { type FormerCopy, keepAsFormer } from './former-copy.ts'

const NAME = /^muster-(\d{4}-\d\d-\d\d)T(\d\d)-(\d\d)-(\d\d)Z\.snap$/
const FORMER_SUFFIX = '.former.snap'
/** The partial file of a killed save is deleted when it has not been written to for this long. */
const ABANDONED_MS = 3_600_000

/** `muster-2026-11-21T17-25-00Z.snap`: no colons, which some systems do not allow in names. */
export function snapshotName(wallMs: number): string {
  const time = new Date(wallMs).toISOString().replace(/\.\d+/, '').replaceAll(':', '-')
  return `muster-${time}.snap`
}

/** Names of the snapshots in a folder, from the newest to the oldest. */
async function snapshotsIn(folder: string): Promise<readonly string[]> {
  return (await readdir(folder))
    .filter((name) => NAME.test(name))
    .sort()
    .reverse()
}

/** The start time of the newest snapshot, in milliseconds since 1970, or 0 if there is none. */
export async function newestSnapshotMs(folder: string): Promise<number> {
  const [, day, hours, minutes, seconds] = NAME.exec((await snapshotsIn(folder))[0] ?? '') ?? []
  return day === undefined ? 0 : Date.parse(`${day}T${hours}:${minutes}:${seconds}Z`)
}

/**
 * Renames the last snapshot of each former cluster so that `prune` keeps it. Call this before `prune`.
 *
 * The name has to record that fact: once the new cluster's first snapshots are pruned, its index may have passed that of the old cluster.
 */
export async function preserveEarlierClusterSnapshots(folder: string): Promise<readonly FormerCopy[]> {
  const names = (await readdir(folder)).sort()
  // Snapshots older than a `.former` file were already compared with it, and would now wrongly appear to be the last of their cluster.
  const lastFormerAt = names.findLastIndex(
    (name) => name.endsWith(FORMER_SUFFIX) && NAME.test(name.replace(FORMER_SUFFIX, '.snap')),
  )
  const snapshots: NamedHeader[] = []
  for (const name of names.slice(lastFormerAt + 1).filter((name) => NAME.test(name))) {
    // An unreadable snapshot is skipped, so its neighbours are compared with each other.
    const header = await readSnapshotHeader(join(folder, name)).catch(() => undefined)
    if (header !== undefined) snapshots.push({ name, header })
  }
  const kept: FormerCopy[] = []
  for (const { name, why } of findEarlierClusters(snapshots)) kept.push(await keepAsFormer(join(folder, name), why))
  return kept
}

/** Deletes all but the `keep` newest snapshots, and the partial files of killed saves. Returns the names of the deleted snapshots. */
export async function prune(folder: string, keep: number, wallMs: number): Promise<readonly string[]> {
  const old = (await snapshotsIn(folder)).slice(keep)
  const partialFiles = (await readdir(folder)).filter((name) => {
    return name.endsWith(DRAFT_SUFFIX) && NAME.test(name.slice(0, -DRAFT_SUFFIX.length))
  })
  const abandoned: string[] = []
  for (const name of partialFiles) {
    const { mtimeMs } = await stat(join(folder, name))
    if (wallMs - mtimeMs > ABANDONED_MS) abandoned.push(name)
  }
  for (const name of [...old, ...abandoned]) await rm(join(folder, name), { force: true })
  return old
}
