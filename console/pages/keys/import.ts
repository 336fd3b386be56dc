/** Writes the nodes of a file to the store. Each write is conditional on the version that was just read. */
import type { TxnChange, TxnCondition } from '../../../src/client/keys/changes.ts'
import { parentOf } from '../../../src/document/node.ts'
import type { ClusterTarget } from '../../api/http.ts'
import { V2ErrorCode } from '../../api/messages.ts'
import { type ExportFile, placeNodes } from './export-file.ts'
import { inParallel } from './in-parallel.ts'
import type { Job, Report } from './job.ts'
import { lookUp, type NodeContent, onCodes, putChange, setChange } from './single-changes.ts'
import { describeCounts, directoriesOf, leavesOf, plural } from './subtree.ts'

/** TTLs are rounded to seconds when they are exported, imported and read, and requests take time. So equal ones may differ by this much. */
const TTL_TOLERANCE_S = 5
const CONFLICTS = [V2ErrorCode.compareFailed, V2ErrorCode.exists, V2ErrorCode.notFound]

/** @param replaces Whether to overwrite values and TTLs that differ. */
export async function importFile(
  cluster: ClusterTarget,
  job: Job,
  file: ExportFile,
  to: string,
  replaces: boolean,
): Promise<Report> {
  const plan = await job.transact(cluster, 'import', CONFLICTS, () => planImport(cluster, job, file, to, replaces))
  const changed = new Set<string>()
  if (!plan.isApplied) {
    const ifUnfinished = `Only a part of the file was imported into ${to}. It is safe to import the same file again.`
    await job.each({ verb: 'Writing', ifUnfinished }, plan.changes, async (change) => {
      if (!(await putChange(cluster, change).catch(onCodes(CONFLICTS, false)))) changed.add(change.key)
    })
  }
  const written = plan.changes.filter(({ key }) => !changed.has(key))
  const same = plan.same === 0 ? '' : `${plural(plan.same, 'key', 'keys')} had that value and TTL already.`
  return {
    title: 'Imported',
    summary: `Wrote ${describeCounts(written)}. ${same}`,
    lists: [
      ['Skipped, because the value or the TTL differs. To overwrite them, import again with Replace:', plan.differing],
      ['Skipped, because a key and a directory have the same path. Move or delete what is in the way:', plan.blocked],
      ['Skipped, because somebody changed them during the import:', [...changed]],
    ],
  }
}

async function planImport(cluster: ClusterTarget, job: Job, file: ExportFile, to: string, replaces: boolean) {
  const { nodes } = placeNodes(file, to)
  const parents = new Set(nodes.map(({ key }) => parentOf(key)))
  const missingDirectories = new Set<string>()
  const conditions: TxnCondition[] = []
  const changes: TxnChange[] = []
  const differing: string[] = []
  const blocked: string[] = []
  let same = 0
  const placedAtMs = Date.now()
  const isSame = ({ dir, value, ttl }: NodeContent, current: NodeContent): boolean => {
    // A file of release 1.x does not know the TTLs of directories.
    if (dir && file.header === undefined) return true
    if (value !== (current.value ?? '')) return false
    if (ttl === undefined || current.ttl === undefined) return ttl === current.ttl
    // The lookups for a large file take long, and the TTLs in the store go on counting down.
    return Math.abs(ttl - (Date.now() - placedAtMs) / 1000 - current.ttl) <= TTL_TOLERANCE_S
  }
  const compare = async (node: NodeContent): Promise<void> => {
    const { key, dir = false } = node
    const current = missingDirectories.has(parentOf(key)) ? 'missing' : await lookUp(cluster, node, job.signal)
    if (current === 'missing') {
      if (dir) missingDirectories.add(key)
      // The contents create their directory, which this user may not be allowed to write by itself.
      if (!dir || node.ttl !== undefined || !parents.has(key)) changes.push({ ...setChange(node), prevExist: false })
    } else if (current === 'blocked' || (current.dir === true) !== dir) blocked.push(key)
    else if (isSame(node, current)) same += dir ? 0 : 1
    else if (!replaces) differing.push(key)
    else if (dir) {
      conditions.push({ key, prevIndex: current.modifiedIndex })
      changes.push({ ...setChange(node), prevExist: true })
    } else changes.push({ ...setChange(node), prevIndex: current.modifiedIndex })
  }
  await inParallel(directoriesOf(nodes), compare)
  await inParallel(leavesOf(nodes), compare)
  // Sort, so that each directory comes before its contents.
  changes.sort((a, b) => (a.key < b.key ? -1 : 1))
  return { conditions, changes, same, differing, blocked }
}
