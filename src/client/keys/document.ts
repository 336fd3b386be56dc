/**
 * Reads the keys of a document (a YAML, TOML or JSON file that `muster apply` wrote as keys), needing only the permissions on its
 * directory.
 *
 * It lists the directory, then reads the shapes (hidden keys that record lists, order and types) and the hidden keys that they name. It
 * retries until all reads are consistent.
 */

import pMap from 'p-map'
import { ErrorCode } from '../../api.ts'
import { assembleDocument } from '../../document/assemble.ts'
import { type DocumentValue, jsonOf, valueOfDocument } from '../../document/json.ts'
import { type DocumentNode, isWithin, parentOf, selfAndAncestors, walk } from '../../document/node.ts'
import { decodeShape, hiddenPaths, type Shapes, shapeKey } from '../../document/shape.ts'
import { ApiError, ClientError } from '../errors.ts'
import { type NodeJson, treeTooLargeError } from './node.ts'

const READ_CONCURRENCY = 16
/** The read starts again if a transaction happened between its requests. */
const ATTEMPTS_MAX = 10

/** The result of `Keys.document`. */
export interface FoundDocument<T = DocumentValue> {
  readonly value: T
  /** The value as JSON text. It also preserves the digits of each number, and the order of numeric field names. */
  readonly json: string
  /** The store index at which the document was read. */
  readonly index: number
}

export interface KeyReader {
  get(
    path: string,
    options: { readonly recursive: boolean; readonly quorum: boolean },
  ): Promise<{ readonly node: NodeJson; readonly index: number }>
}

export interface StoredDocumentKey {
  /** Undefined for a directory. */
  readonly value: string | undefined
  /** Whether the key, or a directory that contains it, has a TTL. */
  readonly expires: boolean
}

export interface StoredDocument {
  /** The store index of the listing. */
  readonly index: number
  /** The root node of the listing. Undefined if the path does not exist. */
  readonly root: NodeJson | undefined
  /** The keys by path, excluding the prefix itself. A directory comes before its contents. */
  readonly keys: ReadonlyMap<string, StoredDocumentKey>
  /** The shapes by directory, including those of the prefix's ancestors. */
  readonly shapes: Shapes
  /** The `modifiedIndex` of each shape, by its directory. */
  readonly shapeIndexes: ReadonlyMap<string, number>
  /** See `TrimmedListing`. */
  readonly omittedCount: number
}

export interface TrimmedListing {
  readonly root: NodeJson
  /** The number of values without a TTL that were dropped from the listing. */
  readonly omittedCount: number
}

export interface DocumentReadOptions {
  /** Hidden paths to read in addition to those that the shapes name. */
  readonly hidden?: readonly string[]
  /** Whether to read the shape key of a directory below the prefix. By default it is read unless another shape describes the directory. */
  readonly mayHaveShape?: (directory: string) => boolean
  /** The most keys to read. By default only the response size limits them. */
  readonly keysMax?: number
  /** Drops the nodes that the caller does not need, before `keys` is built from the listing. */
  readonly trim?: ((root: NodeJson, shapes: Shapes) => TrimmedListing) | undefined
}

/** @throws ClientError */
export async function readStoredDocument(
  client: KeyReader,
  prefix: string,
  options: DocumentReadOptions = {},
): Promise<StoredDocument> {
  for (let attempt = 1; attempt <= ATTEMPTS_MAX; attempt += 1) {
    const documentRead = new DocumentRead(client, prefix, options)
    await documentRead.read()
    // A missing key has no index to show when it was deleted, so it may indicate a torn read. Retry once, then accept it.
    if (!documentRead.isTorn && (attempt > 1 || !documentRead.isHiddenKeyMissing)) return documentRead
  }
  throw new ClientError('MUSTER_CLIENT_ANSWER_CUT', `${prefix} kept changing while it was read; try again`, {
    definite: true,
    retriable: true,
  })
}

/** Assembles the document. Keys with a TTL are left out, because they belong to the programs that renew them. */
export function documentOf(prefix: string, { root, keys, shapes }: StoredDocument): DocumentNode {
  const permanent = new Map([[prefix, root?.value]])
  for (const [key, { value, expires }] of keys) if (!expires) permanent.set(key, value)
  return assembleDocument(prefix, permanent, shapes)
}

/** See `Keys.document`. */
export async function readDocument<T>(client: KeyReader, path: string): Promise<FoundDocument<T>> {
  const stored = await readStoredDocument(client, path)
  if (stored.root === undefined) throw new ApiError(404, ErrorCode.keyNotFound, 'Key not found', path, stored.index)
  const document = documentOf(path, stored)
  return { value: valueOfDocument(document) as T, json: jsonOf(document), index: stored.index }
}

class DocumentRead implements StoredDocument {
  index = 0
  root: NodeJson | undefined
  omittedCount = 0
  readonly keys = new Map<string, StoredDocumentKey>()
  readonly shapes = new Map<string, DocumentNode>()
  readonly shapeIndexes = new Map<string, number>()
  /** A later request returned a change that is newer than the listing. */
  isTorn = false
  isHiddenKeyMissing = false
  readonly #client: KeyReader
  readonly #prefix: string
  readonly #options: DocumentReadOptions
  readonly #pathsInShapes = new Set<string>()

  constructor(client: KeyReader, prefix: string, options: DocumentReadOptions) {
    this.#client = client
    this.#prefix = prefix
    this.#options = options
  }

  async read(): Promise<void> {
    const prefix = this.#prefix
    const { hidden = [], trim, mayHaveShape = (path) => !this.#pathsInShapes.has(path) } = this.#options
    // Add a trailing slash, so that a permission on `/app/*` covers the read as well as one on `/app*`.
    const { node, index } = await this.#fetch(prefix === '/' ? prefix : `${prefix}/`)
    this.index = index
    this.root = node
    this.#checkKeyCount(countDescendants(node))
    await this.#readShapes(selfAndAncestors(prefix))
    if (node?.dir !== true) return
    for (let level = permanentDirectoriesIn(node); level.length > 0; level = level.flatMap(permanentDirectoriesIn))
      await this.#readShapes(level.map(({ key = '/' }) => key).filter(mayHaveShape))
    const listing = trim?.(node, this.shapes) ?? { root: node, omittedCount: 0 }
    this.root = listing.root
    this.omittedCount = listing.omittedCount
    for (const child of listing.root.nodes ?? []) this.#collect(child)
    const hiddenPathsInShapes = new Set(
      [...this.shapes].flatMap(([directory, shape]) => [...hiddenPaths(shape, directory)]),
    )
    const paths = [...new Set([...hiddenPathsInShapes, ...hidden])].filter(
      (path) => path !== prefix && isWithin(prefix, path),
    )
    for (const [path, found] of await this.#fetchAll(paths.sort())) {
      if (found !== undefined) this.#collect(found)
      else if (hiddenPathsInShapes.has(path)) this.isHiddenKeyMissing = true
    }
  }

  async #readShapes(directories: readonly string[]): Promise<void> {
    for (const [key, node] of await this.#fetchAll(directories.map(shapeKey))) {
      if (node === undefined) continue
      this.#detectTornRead(node)
      this.shapeIndexes.set(parentOf(key), node.modifiedIndex ?? 0)
      const shape = decodeShape(node.value)
      if (shape === undefined) continue
      this.shapes.set(parentOf(key), shape)
      for (const [path] of walk(shape, parentOf(key))) this.#pathsInShapes.add(path)
    }
  }

  /** The result is in the order of `paths`. */
  async #fetchAll(paths: readonly string[]): Promise<ReadonlyMap<string, NodeJson | undefined>> {
    const read = async (path: string) => [path, (await this.#fetch(path)).node] as const
    return new Map(await pMap(paths, read, { concurrency: READ_CONCURRENCY }))
  }

  async #fetch(path: string): Promise<{ readonly node?: NodeJson; readonly index: number }> {
    try {
      return await this.#client.get(path, { recursive: true, quorum: true })
    } catch (error) {
      if (!(error instanceof ApiError)) throw error
      const isForbiddenOutside = (error.status === 401 || error.status === 403) && !isWithin(this.#prefix, path)
      if (isForbiddenOutside || error.code === ErrorCode.keyNotFound || error.code === ErrorCode.notDirectory)
        return { index: error.index }
      throw error
    }
  }

  #collect(node: NodeJson): void {
    const { key = '/', dir, value = '', expiration, nodes = [] } = node
    const expires = expiration !== undefined || this.keys.get(parentOf(key))?.expires === true
    if (!expires && key.includes('/_', this.#prefix.length - 1)) this.#detectTornRead(node)
    this.keys.set(key, { value: dir === true ? undefined : value, expires })
    this.#checkKeyCount(this.keys.size)
    for (const child of nodes) this.#collect(child)
  }

  #checkKeyCount(count: number): void {
    const { keysMax = Number.POSITIVE_INFINITY } = this.#options
    if (count > keysMax) throw treeTooLargeError(this.#prefix, `${keysMax} keys`)
  }

  #detectTornRead({ modifiedIndex = 0 }: NodeJson): void {
    if (modifiedIndex > this.index) this.isTorn = true
  }
}

function countDescendants(node: NodeJson | undefined): number {
  return node?.nodes?.reduce((count, child) => count + 1 + countDescendants(child), 0) ?? 0
}

function permanentDirectoriesIn({ nodes = [] }: NodeJson): readonly NodeJson[] {
  return nodes.filter(({ dir, expiration }) => dir === true && expiration === undefined)
}
