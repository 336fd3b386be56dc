/**
 * The rules for a whole export: how its lines are written and checked, and where its nodes go. It does no I/O, so the commands and the
 * console share it. `file-format.ts` defines the single lines.
 */
import {
  damagedExportError,
  type ExportFooter,
  type ExportHeader,
  nodeLine,
  parseBody,
  parseHeader,
} from './file-format.ts'
import { hashNode, NodeSetDigest } from './fingerprint.ts'
import type { PathMap, TreeNode } from './tree.ts'

/** Makes the lines between the header and the footer, and sums them up for the footer. */
export class ExportBody {
  readonly #digest = new NodeSetDigest()
  readonly #takenAtMs: number

  constructor(takenAtMs: number) {
    this.#takenAtMs = takenAtMs
  }

  /** Returns an empty string for a node that is overdue. */
  lineOf(node: TreeNode): string {
    if (node.ttlSeconds !== undefined && node.ttlSeconds <= 0) return ''
    this.#digest.add(hashNode(node))
    return nodeLine(node, this.#takenAtMs)
  }

  get footer(): ExportFooter {
    return { nodes: this.#digest.nodes, digest: this.#digest.toString() }
  }
}

/** An export that has passed its check. */
export interface CheckedFile {
  readonly header: ExportHeader
  /** The number of nodes in the file. */
  readonly nodes: number
}

/** Takes the non-blank lines of an export in order, and verifies them against the footer. */
export class ExportChecker {
  readonly #digest = new NodeSetDigest()
  #header: ExportHeader | undefined
  #footer: ExportFooter | undefined
  #lineNumber = 0

  /** Returns undefined for the header and the footer. @throws TransferError if the file is damaged, too new, or no export. */
  read(line: string): TreeNode | undefined {
    this.#lineNumber += 1
    if (this.#header === undefined) {
      this.#header = parseHeader(line)
      return undefined
    }
    if (this.#footer !== undefined) throw damagedExportError(`something follows its last line`)
    const body = parseBody(line, this.#lineNumber)
    if ('digest' in body) {
      this.#footer = body
      return undefined
    }
    this.#digest.add(hashNode(body))
    return body
  }

  /** @throws TransferError if the file is truncated or was edited. */
  end(): CheckedFile {
    const [header, footer, digest] = [this.#header, this.#footer, this.#digest]
    if (header === undefined) throw damagedExportError('it is empty')
    if (footer === undefined)
      throw damagedExportError(`its last line is missing; it ends after line ${this.#lineNumber}`)
    if (footer.nodes !== digest.nodes) throw damagedExportError(`${digest.nodes} of ${footer.nodes} nodes are there`)
    if (footer.digest !== digest.toString())
      throw damagedExportError('the nodes are not those that were written, as after an edit')
    return { header, nodes: digest.nodes }
  }
}

/** Takes the nodes of a file in order, and gives each its path at the target and the TTL that remains. */
export class NodePlacer {
  /** How many nodes were left out because they, or a directory above them, have expired. */
  expired = 0
  readonly #paths: PathMap
  readonly #ageSeconds: number
  /** Every expired directory is remembered, because its hidden keys may come much later in the file. */
  readonly #expiredDirs = new Set<string>()

  /** @param ageMs The time since the export. */
  constructor(paths: PathMap, ageMs: number) {
    this.#paths = paths
    this.#ageSeconds = Math.max(0, Math.round(ageMs / 1000))
  }

  /** The file has no line for the root. If the root is imported below a prefix, it becomes an ordinary directory. */
  impliedNodes(): TreeNode[] {
    const { from, to } = this.#paths
    return from === '/' && to !== '/' ? [{ path: to, dir: true, value: '', ttlSeconds: undefined }] : []
  }

  /** Returns undefined for a node that has expired, lies outside the subtree, or would become the root. */
  place(node: TreeNode): TreeNode | undefined {
    const ttlSeconds = node.ttlSeconds === undefined ? undefined : node.ttlSeconds - this.#ageSeconds
    const isBelowExpired = this.#expiredDirs.size > 0 && isBelow(this.#expiredDirs, node.path)
    if (isBelowExpired || (ttlSeconds !== undefined && ttlSeconds <= 0)) {
      if (node.dir && !isBelowExpired) this.#expiredDirs.add(node.path)
      this.expired += 1
      return undefined
    }
    const path = this.#paths.toTarget(node.path)
    return path === undefined || path === '/' ? undefined : { path, dir: node.dir, value: node.value, ttlSeconds }
  }
}

function isBelow(directories: ReadonlySet<string>, path: string): boolean {
  for (let at = path.lastIndexOf('/'); at > 0; at = path.lastIndexOf('/', at - 1)) {
    if (directories.has(path.slice(0, at))) return true
  }
  return false
}
