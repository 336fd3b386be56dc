/**
 * Reads an export file as a tree, and reduces TTLs by the time since the export.
 *
 * `checkExport` validates the whole file, so that nothing is imported from a damaged one. `file-content.ts` has the rules.
 */
import { createReadStream } from 'node:fs'
import { type CheckedFile, ExportChecker, NodePlacer } from './file-content.ts'
import { damagedExportError, type ExportHeader, LINE_BYTES_MAX, parseBody, parseHeader } from './file-format.ts'
import type { PathMap, ReadableTree, TreeListing, TreeNode } from './tree.ts'

const BYTE_ORDER_MARK = Buffer.from([0xef, 0xbb, 0xbf])
/** The number of nodes in each yielded batch. */
const BATCH_NODES = 500

/**
 * Reads a whole export, and verifies it against its footer.
 * @param onNode Called with each path.
 * @throws TransferError if the file is damaged, truncated or too new; file system errors.
 */
export async function checkExport(file: string, onNode: (path: string) => void): Promise<CheckedFile> {
  const checker = new ExportChecker()
  for await (const line of linesOf(file)) {
    const node = checker.read(line)
    if (node !== undefined) onNode(node.path)
  }
  return checker.end()
}

/** Reads only the first line. @throws as `checkExport`. */
export async function readHeader(file: string): Promise<ExportHeader> {
  for await (const line of linesOf(file)) return parseHeader(line)
  throw damagedExportError('it is empty')
}

/** A checked export file as a `ReadableTree`. TTLs are the time that remains now, and expired nodes are left out. */
export class FileTree implements ReadableTree {
  readonly #file: string
  readonly #header: ExportHeader
  readonly #paths: PathMap

  constructor(file: string, header: ExportHeader, paths: PathMap) {
    this.#file = file
    this.#header = header
    this.#paths = paths
  }

  async list(): Promise<TreeListing> {
    return { index: 0, clusterId: this.#header.clusterId, nodes: this.#nodes() }
  }

  async *#nodes(): AsyncGenerator<readonly TreeNode[], void, void> {
    const placer = new NodePlacer(this.#paths, Date.now() - this.#header.takenAtMs)
    let batch = placer.impliedNodes()
    let lineNumber = 0
    for await (const line of linesOf(this.#file)) {
      lineNumber += 1
      if (lineNumber === 1) continue
      const node = parseBody(line, lineNumber)
      if ('digest' in node) break
      const placed = placer.place(node)
      if (placed !== undefined) batch.push(placed)
      if (batch.length < BATCH_NODES) continue
      yield batch
      batch = []
    }
    if (batch.length > 0) yield batch
  }
}

/** Yields the non-blank lines of a file, without line feeds. The last line need not end with one. */
async function* linesOf(file: string): AsyncGenerator<string, void, void> {
  let chunks: Buffer[] = []
  let bytes = 0
  let hasStarted = false
  for await (const chunk of createReadStream(file, { highWaterMark: 256 * 1024 }) as AsyncIterable<Buffer>) {
    // Editors and PowerShell put a byte-order mark in front.
    if (!hasStarted && (chunk[0] === 0xff || chunk[0] === 0xfe))
      throw damagedExportError('it was saved as UTF-16; save it as UTF-8')
    let from = !hasStarted && chunk.subarray(0, 3).equals(BYTE_ORDER_MARK) ? 3 : 0
    hasStarted = true
    for (let end = chunk.indexOf(10); end >= 0; end = chunk.indexOf(10, from)) {
      chunks.push(chunk.subarray(from, end))
      const line = Buffer.concat(chunks).toString('utf8')
      if (line.trim() !== '') yield line
      chunks = []
      bytes = 0
      from = end + 1
    }
    if (from === chunk.length) continue
    chunks.push(chunk.subarray(from))
    bytes += chunk.length - from
    if (bytes > LINE_BYTES_MAX) throw damagedExportError(`a line is too long, with more than ${LINE_BYTES_MAX} bytes`)
  }
  if (chunks.length > 0) yield Buffer.concat(chunks).toString('utf8')
}
