/**
 * Writes nodes to the target cluster.
 *
 * Each write is retried until its outcome is known. Writes that the cluster refuses are recorded by path.
 */
import { ErrorCode } from '../../api.ts'
import type { MusterClient } from '../../client/client.ts'
import { ApiError, ClientError } from '../../client/errors.ts'
import type { TxnSet } from '../../client/keys/changes.ts'
import { QuorumReader } from './quorum-reader.ts'
import type { Retrier } from './retry.ts'
import type { TreeNode } from './tree.ts'

/** The most refused writes that are recorded by path. Further ones are only counted. */
const REFUSED_PATHS_MAX = 1_000
/** After this many transactions in a row have failed, no more are tried. The target may be an etcd, or the network too slow for them. */
const FAILED_TXNS_MAX = 3

export interface RefusedWrite {
  readonly path: string
  readonly reason: string
}

/** The cluster that receives an import. */
export class TargetCluster {
  readonly client: MusterClient
  readonly reader: QuorumReader
  readonly retry: Retrier
  readonly #refused = new Map<string, RefusedWrite>()
  #refusedOverflow = 0
  #failedTxns = 0
  /** The number of writes that changed something. */
  writes = 0

  constructor(client: MusterClient, retry: Retrier) {
    this.client = client
    this.reader = new QuorumReader(client)
    this.retry = retry
  }

  /** The writes that were refused, and have not succeeded since. */
  get refused(): readonly RefusedWrite[] {
    return [...this.#refused.values()]
  }

  /** Whether the path is in `refused`. */
  isRefused(path: string): boolean {
    return this.#refused.has(path)
  }

  /** The number of refused writes, including those beyond `REFUSED_PATHS_MAX`. */
  get refusedCount(): number {
    return this.#refused.size + this.#refusedOverflow
  }

  /**
   * Writes a key or a directory. Returns false if the cluster refuses it, and `refused` has the reason.
   * @throws TransferError if the cluster stays unreachable; ApiError if it denies access.
   */
  async put(node: TreeNode): Promise<boolean> {
    try {
      if (node.dir) await this.#putDirectory(node)
      else {
        const options = { ttl: node.ttlSeconds, brief: true }
        // No signal is passed: handling it would cost as much as the write, which soon ends anyway.
        await this.retry.run(() => this.client.set(node.path, node.value, options))
      }
      this.writes += 1
      if (this.#refused.size > 0) this.#refused.delete(node.path)
      return true
    } catch (error) {
      return this.#recordRefusal(node.path, error)
    }
  }

  /**
   * Writes keys and new directories in one transaction, without retries. Returns false if that failed or its outcome is unknown. The caller
   * must then `put` each node.
   */
  async tryPutAll(nodes: readonly TreeNode[]): Promise<boolean> {
    if (this.#failedTxns >= FAILED_TXNS_MAX) return false
    try {
      await this.client.txn({ changes: nodes.map(changeOf), note: 'import' })
    } catch (error) {
      if (!(error instanceof ClientError)) throw error
      this.#failedTxns += 1
      return false
    }
    this.#failedTxns = 0
    this.writes += nodes.length
    if (this.#refused.size > 0) for (const { path } of nodes) this.#refused.delete(path)
    return true
  }

  /** Recreates a node that has expired, unless its path exists again. @throws as `put`. */
  async recreate(node: TreeNode): Promise<void> {
    try {
      const { path, value, ttlSeconds } = node
      await this.retry.run((signal) =>
        node.dir
          ? this.client.mkdir(path, { ttl: ttlSeconds, signal })
          : this.client.add(path, value, { ttl: ttlSeconds, brief: true, signal }),
      )
      this.writes += 1
    } catch (error) {
      if (isCode(error, ErrorCode.keyExists) || isCode(error, ErrorCode.notFile)) return
      this.#recordRefusal(node.path, error)
    }
  }

  /** Sets the remaining TTL of a node. Returns false if it does not exist. @throws as `put`. */
  async refresh(node: TreeNode, ttlSeconds: number): Promise<boolean> {
    try {
      await this.retry.run((signal) => this.client.refresh(node.path, { ttl: ttlSeconds, signal }))
      return true
    } catch (error) {
      if (isCode(error, ErrorCode.keyNotFound)) return false
      return this.#recordRefusal(node.path, error)
    }
  }

  /** Removes a key, an empty directory, or with `recursive` any directory. A missing path is not an error. @throws as `put`. */
  async remove(path: string, options: { readonly dir: boolean; readonly recursive?: boolean }): Promise<void> {
    try {
      await this.retry.run((signal) => this.client.delete(path, { ...options, signal }))
      this.writes += 1
    } catch (error) {
      if (isCode(error, ErrorCode.keyNotFound) || isCode(error, ErrorCode.notDirectory)) return
      // The directory holds keys of other clients, which must stay.
      if (isCode(error, ErrorCode.directoryNotEmpty) || isCode(error, ErrorCode.notFile)) return
      this.#recordRefusal(path, error)
    }
  }

  /** Reads one node. Returns undefined if it does not exist, or its key exceeds the server's limits. @throws as `put`. */
  async peek(path: string): Promise<TreeNode | undefined> {
    try {
      return await this.retry.run((signal) => this.reader.peek(path, { signal }))
    } catch (error) {
      if (error instanceof ApiError && error.keyLimit !== undefined) return undefined
      throw error
    }
  }

  async #putDirectory(node: TreeNode): Promise<void> {
    const { path, ttlSeconds } = node
    try {
      await this.retry.run((signal) => this.client.setDir(path, { ttl: ttlSeconds, signal }))
    } catch (error) {
      if (!isCode(error, ErrorCode.notFile)) throw error
      await this.retry.run((signal) => this.client.updateDir(path, { ttl: ttlSeconds, signal }))
    }
  }

  #recordRefusal(path: string, error: unknown): false {
    // An error without a code comes from a proxy in front of the API. Like an authorization error, it would affect every other key too.
    if (!(error instanceof ApiError) || error.code === 0 || error.code === ErrorCode.unauthorized) throw error
    const reason = error.message
    if (this.#refused.size < REFUSED_PATHS_MAX || this.#refused.has(path)) this.#refused.set(path, { path, reason })
    else this.#refusedOverflow += 1
    return false
  }
}

function changeOf({ path: key, dir, value, ttlSeconds: ttl }: TreeNode): TxnSet {
  return dir ? { action: 'set', key, dir, ttl } : { action: 'set', key, value, ttl }
}

function isCode(error: unknown, code: number): boolean {
  return error instanceof ApiError && error.code === code
}
