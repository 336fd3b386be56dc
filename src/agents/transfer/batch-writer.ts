/**
 * Writes the nodes of a copy pass in transactions, which cost both sides far less than one request for each node.
 *
 * A transaction is only a shortcut. If it fails for any reason, its nodes are written one by one. So retries, refusals and errors follow
 * the rules of `TargetCluster.put` alone.
 */
import type { TransferCounts } from './progress.ts'
import type { TargetCluster } from './target.ts'
import type { TreeNode } from './tree.ts'
import type { TtlKeeper } from './ttl-keeper.ts'
import { WorkerPool } from './worker-pool.ts'

/** A member applies a transaction in one step, during which its other clients wait. */
const TXN_NODES_MAX = 500
/**
 * The longest path and value of a node in a transaction. With `TXN_NODES_MAX`, any body fits into the 10 MiB that every member accepts.
 * Longer nodes gain little, because the response repeats their values.
 */
const TXN_NODE_CHARS_MAX = 2_048

export interface BatchWriterOptions {
  readonly target: TargetCluster
  readonly counts: TransferCounts
  readonly ttls: TtlKeeper | undefined
  readonly signal: AbortSignal
}

export class BatchWriter {
  readonly #options: BatchWriterOptions
  readonly #workers: WorkerPool
  /** One transaction at a time. Otherwise a key could create its directory first, and the transaction with that directory would fail. */
  readonly #transactions = new WorkerPool(1)

  /** @param workers Runs the single writes. */
  constructor(options: BatchWriterOptions, workers: WorkerPool) {
    this.#options = options
    this.#workers = workers
  }

  /** Resolves when the last of these nodes is under way. A directory must come before its contents. @throws as `TargetCluster.put`. */
  async add(nodes: readonly TreeNode[]): Promise<void> {
    for (let at = 0; at < nodes.length; at += TXN_NODES_MAX)
      await this.#transactions.add(() => this.#write(nodes.slice(at, at + TXN_NODES_MAX)))
  }

  /** Waits until all writes have finished, including the single ones. @throws as `TargetCluster.put`. */
  async drain(): Promise<void> {
    await this.#transactions.drain()
    await this.#workers.drain()
  }

  /** Like `drain`, but ignores failures. */
  async waitUntilIdle(): Promise<void> {
    await this.#transactions.waitUntilIdle()
    await this.#workers.waitUntilIdle()
  }

  async #write(nodes: readonly TreeNode[]): Promise<void> {
    const { ttls } = this.#options
    await Promise.all(nodes.flatMap(({ path }) => ttls?.pendingRefresh(path) ?? []))
    const { lasting = [], expiring = [], large = [] } = Object.groupBy(nodes, groupOf)
    await this.#writeTogether(lasting)
    await this.#writeTogether(expiring)
    await this.#writeEach(large)
  }

  async #writeTogether(nodes: readonly TreeNode[]): Promise<void> {
    const { target, counts, signal } = this.#options
    signal.throwIfAborted()
    this.#workers.throwIfFailed()
    if (nodes.length > 1 && (await target.tryPutAll(nodes))) counts.written += nodes.length
    else await this.#writeEach(nodes)
  }

  async #writeEach(nodes: readonly TreeNode[]): Promise<void> {
    const { target, counts } = this.#options
    for (const node of nodes) {
      await this.#workers.add(async () => {
        if (await target.put(node)) counts.written += 1
      })
    }
  }
}

/**
 * Keys with a TTL get their own transaction. The history keeps a mixed one whole, so registrations would push configuration out of it.
 * Directories are always in the first transaction, ahead of their contents.
 */
function groupOf({ path, dir, value, ttlSeconds }: TreeNode): 'lasting' | 'expiring' | 'large' {
  if (path.length + value.length > TXN_NODE_CHARS_MAX) return 'large'
  return dir || ttlSeconds === undefined ? 'lasting' : 'expiring'
}
