/**
 * What the store holds of a document, read with no more rights than those on its directory.
 *
 * Owns: the listing, finding the shapes, the hidden keys that they name, and that all of it is of one moment.
 */

import pMap from 'p-map'
import { ErrorCode } from '../../api.ts'
import { assemble } from '../../document/assemble.ts'
import { type DocumentValue, jsonOf, valueOfDocument } from '../../document/json.ts'
import { type DocumentNode, isWithin, parentOf, selfAndAncestors, walk } from '../../document/node.ts'
import { decodeShape, hiddenPaths, type Shapes, shapeKey } from '../../document/shape.ts'
import { ApiError, ClientError } from '../errors.ts'
import { type NodeJson, treeTooLarge } from './node.ts'

const READS_AT_ONCE = 16
/** A reading begins again when a transaction came between its requests. */
const ATTEMPTS_MAX = 10

/** What `Keys.document` gives. */
export interface FoundDocument<T = DocumentValue> {
  readonly value: T
  /** The same as text. It also keeps the digits of each number, and the order of names that are numbers. */
  readonly json: string
  readonly index: number
}

export interface KeyReader {
  get(
    path: string,
    options: { readonly recursive: boolean; readonly quorum: boolean },
  ): Promise<{ readonly node: NodeJson; readonly index: number }>
}

export interface StoredKey {
  /** Undefined: a directory. */
  readonly value: string | undefined
  /** It has a TTL, or lies in a directory that has one. */
  readonly expires: boolean
}

export interface Stored {
  /** Everything up to this store index is in it. */
  readonly index: number
  /** What a listing shows. Undefined: nothing is there. */
  readonly top: NodeJson | undefined
  /** By path, without the prefix itself. Each directory comes before what is in it. */
  readonly keys: ReadonlyMap<string, StoredKey>
  /** Those above the prefix too. */
  readonly shapes: Shapes
  /** The `modifiedIndex` of each shape, by its directory. */
  readonly shapeIndexes: ReadonlyMap<string, number>
}

export interface ReadingOptions {
  /** Hidden paths to ask for, beside those that the shapes name. */
  readonly hidden?: readonly string[]
  /** Whether a directory below the prefix is asked for a shape of its own. By default those are that no shape describes. */
  readonly mayHaveShape?: (directory: string) => boolean
  /** By default only the size of an answer limits them. */
  readonly keysMax?: number
}

/** @throws ClientError */
export async function readStored(client: KeyReader, prefix: string, options: ReadingOptions = {}): Promise<Stored> {
  for (let attempt = 1; attempt <= ATTEMPTS_MAX; attempt += 1) {
    const reading = new Reading(client, prefix, options)
    await reading.read()
    // A key that is gone has no index that says since when. The second time it is believed.
    if (!reading.isTorn && (attempt > 1 || !reading.lacksKey)) return reading
  }
  throw new ClientError('MUSTER_CLIENT_ANSWER_CUT', `${prefix} kept changing while it was read; try again`, {
    definite: true,
    retriable: true,
  })
}

/** Keys with a TTL belong to the programs that renew them, and to no document. */
export function documentOf(prefix: string, { top, keys, shapes }: Stored): DocumentNode {
  const lasting = [...keys].flatMap(([key, { value, expires }]) => (expires ? [] : [[key, value] as const]))
  return assemble(prefix, new Map([[prefix, top?.value], ...lasting]), shapes)
}

/** See `Keys.document`. */
export async function readDocument<T>(client: KeyReader, path: string): Promise<FoundDocument<T>> {
  const stored = await readStored(client, path)
  if (stored.top === undefined) throw new ApiError(404, ErrorCode.keyNotFound, 'Key not found', path, stored.index)
  const document = documentOf(path, stored)
  return { value: valueOfDocument(document) as T, json: jsonOf(document), index: stored.index }
}

class Reading implements Stored {
  index = 0
  top: NodeJson | undefined
  readonly keys = new Map<string, StoredKey>()
  readonly shapes = new Map<string, DocumentNode>()
  readonly shapeIndexes = new Map<string, number>()
  /** A later request has seen a later change than the listing. */
  isTorn = false
  lacksKey = false
  readonly #client: KeyReader
  readonly #prefix: string
  readonly #options: ReadingOptions
  readonly #described = new Set<string>()

  constructor(client: KeyReader, prefix: string, options: ReadingOptions) {
    this.#client = client
    this.#prefix = prefix
    this.#options = options
  }

  async read(): Promise<void> {
    const prefix = this.#prefix
    const { hidden = [], mayHaveShape = (path) => !this.#described.has(path) } = this.#options
    // With a slash at the end, which a role for `/app/*` covers as well as one for `/app*`.
    const { node, index } = await this.#ask(prefix === '/' ? prefix : `${prefix}/`)
    this.index = index
    this.top = node
    for (const child of node?.nodes ?? []) this.#collect(child)
    await this.#readShapes(selfAndAncestors(prefix))
    if (node?.dir !== true) return
    const directories = [...this.keys].flatMap(([key, { value, expires }]) =>
      value === undefined && !expires ? key : [],
    )
    for (const level of Map.groupBy(directories, (key) => key.split('/').length).values())
      await this.#readShapes(level.filter(mayHaveShape))
    const named = new Set([...this.shapes].flatMap(([directory, shape]) => [...hiddenPaths(shape, directory)]))
    const paths = [...new Set([...named, ...hidden])].filter((path) => path !== prefix && isWithin(prefix, path))
    for (const [path, found] of await this.#askAll(paths.sort())) {
      if (found !== undefined) this.#collect(found)
      else if (named.has(path)) this.lacksKey = true
    }
  }

  async #readShapes(directories: readonly string[]): Promise<void> {
    for (const [key, node] of await this.#askAll(directories.map(shapeKey))) {
      if (node === undefined) continue
      this.#note(node)
      this.shapeIndexes.set(parentOf(key), node.modifiedIndex ?? 0)
      const shape = decodeShape(node.value)
      if (shape === undefined) continue
      this.shapes.set(parentOf(key), shape)
      for (const [path] of walk(shape, parentOf(key))) this.#described.add(path)
    }
  }

  /** In the order of the paths. */
  async #askAll(paths: readonly string[]): Promise<ReadonlyMap<string, NodeJson | undefined>> {
    const read = async (path: string) => [path, (await this.#ask(path)).node] as const
    return new Map(await pMap(paths, read, { concurrency: READS_AT_ONCE }))
  }

  async #ask(path: string): Promise<{ readonly node?: NodeJson; readonly index: number }> {
    try {
      return await this.#client.get(path, { recursive: true, quorum: true })
    } catch (error) {
      if (!(error instanceof ApiError)) throw error
      const isBeyondRights = (error.status === 401 || error.status === 403) && !isWithin(this.#prefix, path)
      if (isBeyondRights || error.code === ErrorCode.keyNotFound || error.code === ErrorCode.notDirectory)
        return { index: error.index }
      throw error
    }
  }

  #collect(node: NodeJson): void {
    const { key = '/', dir, value = '', expiration, nodes = [] } = node
    const expires = expiration !== undefined || this.keys.get(parentOf(key))?.expires === true
    if (!expires && key.includes('/_', this.#prefix.length - 1)) this.#note(node)
    this.keys.set(key, { value: dir === true ? undefined : value, expires })
    const { keysMax = Number.POSITIVE_INFINITY } = this.#options
    if (this.keys.size > keysMax) throw treeTooLarge(this.#prefix, `${keysMax} keys`)
    for (const child of nodes) this.#collect(child)
  }

  #note({ modifiedIndex = 0 }: NodeJson): void {
    if (modifiedIndex > this.index) this.isTorn = true
  }
}
