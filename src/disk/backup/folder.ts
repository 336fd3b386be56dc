/**
 * A folder of snapshots, named after the time at which each was begun.
 *
 * Owns: their names, which is the newest, which have to go, and which never may. What has another name is nobody's business here.
 */

import { readdir, rm, stat } from 'node:fs/promises'
import { join } from 'node:path'
import { DRAFT_SUFFIX } from '../../platform/replace-file.ts'
import { readHead } from './contents.ts'
import { earlierClusters, type NamedHead } from './earlier-clusters.ts'
import { type FormerCopy, keepAsFormer } from './former-copy.ts'

const NAME = /^muster-(\d{4}-\d\d-\d\d)T(\d\d)-(\d\d)-(\d\d)Z\.snap$/
const FORMER = '.former.snap'
/** What a save that was killed left is taken away when nobody has written to it for so long. Milliseconds. */
const LEFT_MS = 3_600_000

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

/** When the newest was begun, milliseconds since 1970; 0: there is none. */
export async function newestMs(folder: string): Promise<number> {
  const [, day, hours, minutes, seconds] = NAME.exec((await snapshotsIn(folder))[0] ?? '') ?? []
  return day === undefined ? 0 : Date.parse(`${day}T${hours}:${minutes}:${seconds}Z`)
}

/**
 * Gives the last snapshot of each former cluster a name that `prune` leaves alone; call it before that.
 *
 * The name has to remember it: once the first snapshots of the new cluster are removed, its index may have passed the old one.
 */
export async function keepEarlierClusters(folder: string): Promise<readonly FormerCopy[]> {
  const names = (await readdir(folder)).sort()
  // What is older than a former one was judged with it, and would now seem to be the last of its cluster.
  const judged = names.findLastIndex((name) => name.endsWith(FORMER) && NAME.test(name.replace(FORMER, '.snap')))
  const snapshots: NamedHead[] = []
  for (const name of names.slice(judged + 1).filter((name) => NAME.test(name))) {
    // One that cannot be read is passed over, so its neighbours are compared with each other.
    const head = await readHead(join(folder, name)).catch(() => undefined)
    if (head !== undefined) snapshots.push({ name, head })
  }
  const kept: FormerCopy[] = []
  for (const { name, why } of earlierClusters(snapshots)) kept.push(await keepAsFormer(join(folder, name), why))
  return kept
}

/** Removes all but the `keep` newest, and what killed saves left. Returns the names that went. */
export async function prune(folder: string, keep: number, wallMs: number): Promise<readonly string[]> {
  const old = (await snapshotsIn(folder)).slice(keep)
  const parts = (await readdir(folder)).filter((name) => {
    return name.endsWith(DRAFT_SUFFIX) && NAME.test(name.slice(0, -DRAFT_SUFFIX.length))
  })
  const left: string[] = []
  for (const name of parts) {
    const { mtimeMs } = await stat(join(folder, name))
    if (wallMs - mtimeMs > LEFT_MS) left.push(name)
  }
  for (const name of [...old, ...left]) await rm(join(folder, name), { force: true })
  return old
}
