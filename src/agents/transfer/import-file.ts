/**
 * Imports an export file into a cluster. It checks the whole file (`file-tree.ts`), copies the keys (`copy.ts`), and verifies the result
 * (`verify.ts`).
 */
import type { MusterClient } from '../../client/client.ts'
import { copyTree } from './copy.ts'
import { TransferError } from './errors.ts'
import type { ExportHeader } from './file-format.ts'
import { checkExport, FileTree } from './file-tree.ts'
import { HiddenPaths } from './hidden.ts'
import type { ClusterImportResult } from './import.ts'
import { LiveTree } from './live-tree.ts'
import { NodeTable } from './node-table.ts'
import type { ProgressReporter, TransferCounts } from './progress.ts'
import { Retrier } from './retry.ts'
import { raiseTargetIndex } from './store-index.ts'
import { TargetCluster } from './target.ts'
import { PathMap } from './tree.ts'
import { verifyTrees } from './verify.ts'

export interface FileImportOptions {
  readonly file: string
  readonly target: MusterClient
  /** Whether a single listing of the target includes hidden keys. */
  readonly targetListsHidden: boolean
  /** The subtree of the file to import. Undefined imports all of it. */
  readonly prefix: string | undefined
  /** The destination path. Undefined keeps the original path. */
  readonly toPrefix: string | undefined
  /** If true, remove every key that only the target has. */
  readonly mirror: boolean
  readonly concurrency: number
  readonly retryTimeoutMs: number
  readonly report: ProgressReporter
  readonly counts: TransferCounts
  /** Called after the file has passed its check, before anything is written. It may cancel the import by throwing. */
  readonly onChecked: (nodes: number, header: ExportHeader, paths: PathMap) => void | Promise<void>
  readonly signal: AbortSignal
}

/** @throws TransferError if the file is damaged (nothing is written then) or the target stays unreachable; ClientError. */
export async function importFile(options: FileImportOptions): Promise<ClusterImportResult> {
  const { file, report, counts, signal, mirror, concurrency, targetListsHidden } = options
  report.phase('looking')
  // No retries, so that a wrong address is reported immediately.
  await options.target.position({ signal })
  const foundHidden = new HiddenPaths([], '/')
  const selection = options.prefix === undefined ? undefined : new PathMap(options.prefix, '/')
  let hasPrefix = false
  const { header, nodes } = await checkExport(file, (path) => {
    foundHidden.observe(path)
    hasPrefix ||= selection?.toTarget(path) !== undefined
  })
  if (selection !== undefined && !hasPrefix && selection.toTarget(header.prefix) === undefined)
    throw new TransferError('MUSTER_TRANSFER_NOTHING_THERE', `${file} holds nothing at ${selection.from}`)
  // If the file may lack hidden keys, the target's other hidden keys must not count as differences.
  const listsHidden = targetListsHidden && header.hidden
  const from = options.prefix ?? header.prefix
  const paths = new PathMap(from, options.toPrefix ?? from)
  await options.onChecked(nodes, header, paths)
  const retry = new Retrier('target', options.retryTimeoutMs, signal, (error) =>
    report.note('waiting', `the target: ${error.message}`),
  )
  const target = new TargetCluster(options.target, retry)
  const { clusterId, index: indexBefore } = await retry.run(() => target.reader.position({ signal }))
  const source = new FileTree(file, header, paths)
  const hidden = new HiddenPaths(foundHidden.all, from)
  const targetTree = new LiveTree({ client: target.reader, paths, side: 'target', listsHidden, hidden, retry })
  const table = new NodeTable()
  report.phase('copying')
  await copyTree({ source, targetTree, target, table, mirror, concurrency, counts, ttls: undefined, signal })
  report.phase('verifying')
  const verification = await verifyTrees({ source, targetTree, table, mirror, peek: undefined, counts, signal })
  const { inOrderIndex: inOrder } = verification
  // Equal ids do not prove that it is the same cluster. A cluster recreated with the same flags has the same id, but a lower index.
  const isSameCluster = header.clusterId === clusterId && (indexBefore >= header.index || target.writes === 0)
  const keepsHistory = isSameCluster || !paths.isWhole
  const index = await raiseTargetIndex({
    target,
    inOrder,
    source: header.index,
    concurrency,
    counts,
    signal,
    keepsHistory,
  })
  return { verification, index, refused: target.refused, refusedCount: target.refusedCount }
}
