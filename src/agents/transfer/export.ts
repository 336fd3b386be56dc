/**
 * Writes the tree of a cluster as JSON lines, with backpressure from the output stream. `file-format.ts` defines the lines. The header
 * field `founding` is the id of the cluster incarnation, which is new each time a cluster is bootstrapped.
 */
import { once } from 'node:events'
import type { Writable } from 'node:stream'
import { isWithin } from '../../document/node.ts'
import { describeHistoryMismatch } from '../../platform/lineage.ts'
import type { GuestReadPatterns } from './exposure.ts'
import { ExportBody } from './file-content.ts'
import { type ExportHeader, footerLine, headerLine } from './file-format.ts'
import { readHeader } from './file-tree.ts'
import type { ProgressReporter, TransferCounts } from './progress.ts'
import type { ReadableTree } from './tree.ts'

/** The number of characters that are buffered before a write. */
const CHUNK_CHARS = 64 * 1024

export interface ExportOptions {
  readonly source: ReadableTree
  readonly prefix: string
  /** Whether `source` lists all hidden keys. The header records this under the same name. */
  readonly hidden: boolean
  /** Whether the cluster has authentication enabled. The file records that, but contains no users. */
  readonly auth?: boolean
  readonly guestRead?: GuestReadPatterns
  /** The incarnation id of the source: a random id that the cluster got when it was bootstrapped. */
  readonly founding?: string | undefined
  readonly out: Writable
  readonly report: ProgressReporter
  readonly counts: TransferCounts
  readonly signal: AbortSignal
}

export interface ExportResult {
  /** The number of nodes exported. */
  readonly nodes: number
  readonly digest: string
  readonly header: ExportHeader
}

/** Writes the whole export, and leaves `out` open. @throws ClientError; TransferError; the signal's reason; errors of `out`. */
export async function exportTree(options: ExportOptions): Promise<ExportResult> {
  const {
    source,
    prefix,
    hidden,
    auth = false,
    guestRead,
    founding: incarnation,
    out,
    counts,
    report,
    signal,
  } = options
  const { index, clusterId, nodes } = await source.list(signal)
  const takenAtMs = Date.now()
  const body = new ExportBody(takenAtMs)
  report.phase('writing')
  const header = { clusterId, founding: incarnation, index, takenAtMs, prefix, hidden, auth, guestRead }
  let text = headerLine(header)
  for await (const batch of nodes) {
    signal.throwIfAborted()
    for (const node of batch) {
      const line = body.lineOf(node)
      text += line
      if (line !== '') counts.read += 1
    }
    if (text.length < CHUNK_CHARS) continue
    if (!out.write(text)) await once(out, 'drain', { signal })
    text = ''
  }
  const result = body.footer
  if (!out.write(text + footerLine(result))) await once(out, 'drain', { signal })
  return { ...result, header }
}

/** Why a new export must not replace a file. Returns undefined if the file is an older export of the same keys. */
export async function reasonNotToOverwrite(file: string, header: ExportHeader): Promise<string | undefined> {
  const old = await readHeader(file).catch(() => undefined)
  if (old === undefined) return `${file} was no export that this release reads`
  if (!isWithin(header.prefix, old.prefix)) return `the prefix changed from ${old.prefix} to ${header.prefix}`
  return old.hidden && !header.hidden ? 'the new export may lack hidden keys' : describeHistoryMismatch(old, header)
}
