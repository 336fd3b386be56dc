/**
 * Copies the keys of a running cluster, and follows its changes until the cut-over.
 *
 * It reads the source's index, copies the tree, applies events, and verifies the result. If events were lost, it starts over.
 */
import type { MusterClient } from '../../client/client.ts'
import { ClientError } from '../../client/errors.ts'
import type { EventJson } from '../../client/keys/node.ts'
import { applyEvents } from './apply-events.ts'
import { copyTree } from './copy.ts'
import type { CutOver } from './cut-over.ts'
import { EventFeed } from './event-feed.ts'
import { EventQueue } from './event-queue.ts'
import { HiddenPaths, WELL_KNOWN_HIDDEN } from './hidden.ts'
import { recordHiddenPath, searchHidden } from './hidden-search.ts'
import { LiveTree, requirePathExists } from './live-tree.ts'
import { NodeTable } from './node-table.ts'
import { newCounts, type ProgressReporter, type TransferCounts } from './progress.ts'
import { type ClusterReader, QuorumReader } from './quorum-reader.ts'
import { Retrier } from './retry.ts'
import { isSameCluster } from './same-cluster.ts'
import { advanceIndex, type RaisedIndex, raiseTargetIndex } from './store-index.ts'
import { type RefusedWrite, TargetCluster } from './target.ts'
import type { PathMap, TreeNode } from './tree.ts'
import { TtlKeeper, type TtlKeeperCallbacks } from './ttl-keeper.ts'
import { type TreeVerification, verifyTrees } from './verify.ts'

/** The most attempts to read a listing that is cut off. */
const PASSES_MAX = 10
/** The number of verifications, with a copy pass between them, before a difference is final. */
const VERIFICATIONS_MAX = 2
/** The longest wait for an event before the end conditions are checked again. */
const POLL_INTERVAL_MS = 100
/** The minimum interval between two reports of late TTL checks. */
const LATE_REPORT_INTERVAL_MS = 5_000

export interface ImportOptions {
  readonly source: MusterClient
  readonly target: MusterClient
  /** Copy the local state of one member of the source, without confirmation by a majority. */
  readonly skipsSourceQuorum?: boolean
  readonly paths: PathMap
  /** Whether a single listing of that cluster includes hidden keys (see `listsHidden`). */
  readonly sourceListsHidden: boolean
  readonly targetListsHidden: boolean
  /** Hidden paths that the user has named, as paths of the source. */
  readonly hiddenPaths: readonly string[]
  /** If true, remove every key that only the target has. */
  readonly mirror: boolean
  readonly concurrency: number
  /** How long to keep retrying a server that does not respond. */
  readonly retryTimeoutMs: number
  /** How long the source must be unchanged for the cut-over mode `quiet`. */
  readonly quietMs: number
  readonly cutOver: CutOver
  readonly report: ProgressReporter
  readonly counts?: TransferCounts
  /** Aborts the import immediately. `run` rejects with the signal's reason. */
  readonly signal: AbortSignal
}

export interface ClusterImportResult {
  readonly verification: TreeVerification
  readonly index: RaisedIndex
  /** The writes that the target refused. The list is capped, and `refusedCount` is the total. */
  readonly refused: readonly RefusedWrite[]
  readonly refusedCount: number
}

/** One import from a live cluster. */
export class LiveImport {
  readonly #options: ImportOptions
  readonly #counts: TransferCounts
  readonly #table = new NodeTable()
  readonly #ttls = new TtlKeeper()
  readonly #hidden: HiddenPaths
  readonly #target: TargetCluster
  readonly #source: ClusterReader
  readonly #sourceRetry: Retrier
  readonly #sourceTree: LiveTree
  readonly #targetTree: LiveTree
  /** Stops the background tasks, such as the `TtlKeeper`. */
  readonly #shutdown = new AbortController()
  #failure: { readonly error: unknown } | undefined
  #hasNewHiddenPaths = false
  /** Source and target are the same cluster, so the index need not be raised. */
  #isSameCluster = false
  #lastChangeMs = performance.now()
  #lastLateReportMs = Number.NEGATIVE_INFINITY

  constructor(options: ImportOptions) {
    const { source, target, paths, report, retryTimeoutMs } = options
    this.#options = options
    this.#counts = options.counts ?? newCounts()
    const signal = AbortSignal.any([options.signal, this.#shutdown.signal])
    const retry = (side: 'source' | 'target'): Retrier =>
      new Retrier(side, retryTimeoutMs, signal, (error) => report.note('waiting', `the ${side}: ${error.message}`))
    this.#source = options.skipsSourceQuorum === true ? source : new QuorumReader(source)
    this.#sourceRetry = retry('source')
    this.#target = new TargetCluster(target, retry('target'))
    this.#hidden = new HiddenPaths([...WELL_KNOWN_HIDDEN, ...options.hiddenPaths], paths.from)
    const listsHidden = options.sourceListsHidden
    const tree = { paths, hidden: this.#hidden }
    this.#sourceTree = new LiveTree({
      ...tree,
      client: this.#source,
      side: 'source',
      listsHidden,
      retry: this.#sourceRetry,
    })
    this.#targetTree = new LiveTree({
      ...tree,
      client: this.#target.reader,
      side: 'target',
      // Keys that the source would not list must not appear as extra keys at the target.
      listsHidden: listsHidden && options.targetListsHidden,
      retry: this.#target.retry,
    })
  }

  /**
   * Copies the keys, follows changes until `cutOver` ends that, and verifies the result.
   * @throws TransferError if a cluster stays unreachable; ClientError that is not retriable; the signal's reason.
   */
  async run(): Promise<ClusterImportResult> {
    const { source, target, paths, signal, report } = this.#options
    report.phase('looking')
    // No retries, so that a wrong address is reported immediately.
    await Promise.all([source.position({ signal }), target.position({ signal })])
    const from = await this.#sourceRetry.run(() => this.#source.position({ signal }))
    const to = await this.#target.retry.run(() => this.#target.reader.position({ signal }))
    await this.#rejectSelfCopy(from.clusterId, to.clusterId)
    await this.#sourceRetry.run(() => requirePathExists(this.#source, paths.from, { signal }))
    // Raise the index before the first key is copied, so that clients that use both clusters never see it go back.
    if (!this.#isSameCluster && to.index < from.index)
      await advanceIndex(this.#target, from.index, this.#counts, !paths.isWhole)
    const ttlKeeperTask = this.#runInBackground(this.#ttls.run(this.#ttlCallbacks(), this.#shutdown.signal))
    try {
      if (this.#options.sourceListsHidden && !this.#options.targetListsHidden) await this.#findHidden()
      for (let isFirst = true; ; isFirst = false) {
        const verification = await this.#attempt(isFirst)
        if (verification !== undefined) return await this.#result(verification)
      }
    } finally {
      this.#shutdown.abort()
      await ttlKeeperTask
    }
  }

  /** Reads the source to find its hidden paths, each of which must be requested separately at the target. */
  async #findHidden(): Promise<void> {
    await this.#withRetry(async () => {
      const { nodes } = await this.#sourceTree.list(this.#options.signal)
      for await (const _ of nodes) this.#throwIfFailed()
    })
  }

  /** Copying a subtree into itself would create new changes to copy, without end. */
  async #rejectSelfCopy(from: string, to: string): Promise<void> {
    const { source, target, paths, skipsSourceQuorum = false, signal } = this.#options
    if (from !== to) return
    const overlap = paths.toTarget(paths.to) !== undefined || paths.toSource(paths.from) !== undefined
    this.#isSameCluster = await isSameCluster(source, target, skipsSourceQuorum, signal)
    if (this.#isSameCluster && overlap)
      throw new RangeError(`source and target are the same cluster, and "${paths.to}" lies in what is copied`)
  }

  /** Copies and follows until the cut-over. Returns undefined if events were lost. */
  async #attempt(isFirst: boolean): Promise<TreeVerification | undefined> {
    const { report, signal, sourceListsHidden, targetListsHidden } = this.#options
    const abortController = new AbortController()
    const { feed, queue, feeding } = await this.#startFeed(isFirst, AbortSignal.any([signal, abortController.signal]))
    try {
      report.phase('copying')
      const copiedIndex = await this.#copy()
      if (this.#hidden.droppedCount > 0 && !(sourceListsHidden && targetListsHidden)) {
        const what = sourceListsHidden ? 'copied, and cannot be compared' : 'not looked for'
        report.note('hidden-bound', `more than ${this.#hidden.all.length} hidden paths: others are ${what}`)
      }
      if (this.#ttls.untrackedCount > 0) {
        report.note(
          'ttl-bound',
          `${this.#ttls.untrackedCount} keys with a TTL are too many to be kept fresh between passes`,
        )
      }
      report.phase('following')
      return await this.#follow(feed, queue, copiedIndex)
    } finally {
      abortController.abort()
      await feeding
    }
  }

  async #startFeed(
    isFirst: boolean,
    signal: AbortSignal,
  ): Promise<{ feed: EventFeed; queue: EventQueue; feeding: Promise<void> }> {
    const { source, paths, sourceListsHidden } = this.#options
    const fromIndex = isFirst && !sourceListsHidden ? await this.#searchHidden() : (await this.#sourceIndex()) + 1
    const queue = new EventQueue()
    const feed = new EventFeed({
      source,
      path: paths.from,
      fromIndex,
      queue,
      retry: this.#sourceRetry,
      onEvent: (event) => this.#onEvent(event),
    })
    return { feed, queue, feeding: this.#runInBackground(feed.run(signal)) }
  }

  #searchHidden(): Promise<number> {
    const { source, paths, report, signal } = this.#options
    const retry = this.#sourceRetry
    const hidden = this.#hidden
    return searchHidden({ source, path: paths.from, retry, hidden, report, signal })
  }

  #copy(): Promise<number> {
    const { mirror, concurrency, signal } = this.#options
    return this.#withRetry(() => {
      this.#hasNewHiddenPaths = false
      return copyTree({
        source: this.#sourceTree,
        targetTree: this.#targetTree,
        target: this.#target,
        table: this.#table,
        mirror,
        concurrency,
        counts: this.#counts,
        ttls: this.#ttls,
        signal,
      })
    })
  }

  /** Runs a pass over a tree, and retries if a listing is cut off. */
  async #withRetry<T>(pass: () => Promise<T>): Promise<T> {
    const { report } = this.#options
    for (let passes = 1; ; passes += 1) {
      try {
        return await pass()
      } catch (error) {
        if (passes >= PASSES_MAX || !(error instanceof ClientError) || !error.retriable) throw error
        report.note('waiting', error.message)
      }
    }
  }

  /** Applies events until the cut-over, and verifies. Returns undefined if events were lost. */
  async #follow(feed: EventFeed, queue: EventQueue, copiedIndex: number): Promise<TreeVerification | undefined> {
    const { target, paths, cutOver } = { ...this.#options, target: this.#target }
    const { mirror, concurrency, report } = this.#options
    const sharedState = { targetTree: this.#targetTree, table: this.#table, counts: this.#counts, ttls: this.#ttls }
    const options = { target, paths, mirror, concurrency, ...sharedState }
    let cutOverIndex: number | undefined
    let hasReportedQuiet = false
    let verifications = 0
    let verifying: Promise<void> | undefined
    let verification: TreeVerification | undefined
    let copiedUpTo = copiedIndex
    for (;;) {
      this.#throwIfFailed()
      if (queue.lossReason !== undefined) {
        report.note('resync', `${queue.lossReason}; comparing everything again`)
        await verifying
        return undefined
      }
      const events = queue.takeAll().filter(({ index }) => index > copiedUpTo)
      this.#counts.behind = events.length + feed.lag
      if (events.length > 0) await applyEvents(events, options)
      if (this.#hasNewHiddenPaths && verifying === undefined) copiedUpTo = Math.max(copiedUpTo, await this.#copy())
      if (verification !== undefined) {
        if (verification.equal || verifications >= VERIFICATIONS_MAX) return verification
        verification = undefined
        copiedUpTo = Math.max(copiedUpTo, await this.#copy())
      }
      if (cutOver.mode === 'quiet' && !hasReportedQuiet) {
        hasReportedQuiet = true
        report.note('quiet', 'waiting until nothing changes at the source')
      }
      if (queue.length === 0 && verifying === undefined) {
        cutOverIndex ??= cutOver.mode === 'now' ? await this.#sourceIndex() : undefined
        if (this.#mayEnd(feed, cutOverIndex)) {
          // muster sends watchers no events for hidden keys, so a final pass copies their last changes.
          if (this.#options.sourceListsHidden) copiedUpTo = Math.max(copiedUpTo, await this.#copy())
          report.phase('verifying')
          verifications += 1
          const comparing = this.#verify().then((found) => {
            verification = found
            verifying = undefined
          })
          verifying = this.#runInBackground(comparing)
        }
      }
      await queue.waitForChange(POLL_INTERVAL_MS)
    }
  }

  #mayEnd(feed: EventFeed, cutOverIndex: number | undefined): boolean {
    const { cutOver, quietMs } = this.#options
    if (cutOverIndex !== undefined) return feed.nextIndex > cutOverIndex
    if (cutOver.mode !== 'quiet') return false
    return feed.lag === 0 && performance.now() - this.#lastChangeMs >= quietMs
  }

  async #sourceIndex(): Promise<number> {
    return (await this.#sourceRetry.run((signal) => this.#source.position({ signal }))).index
  }

  #verify(): Promise<TreeVerification> {
    const { mirror, signal } = this.#options
    return verifyTrees({
      source: this.#sourceTree,
      targetTree: this.#targetTree,
      table: this.#table,
      mirror,
      peek: {
        source: (path) => this.#peekSource(this.#source, path),
        target: (path) => this.#target.peek(path),
      },
      isRefused: (path) => this.#target.isRefused(path),
      counts: this.#counts,
      signal,
    })
  }

  async #peekSource(source: ClusterReader, path: string): Promise<TreeNode | undefined> {
    const from = this.#options.paths.toSource(path)
    if (from === undefined) return undefined
    const node = await this.#sourceRetry.run((signal) => source.peek(from, { signal }))
    return node === undefined ? undefined : { ...node, path }
  }

  #ttlCallbacks(): TtlKeeperCallbacks {
    return {
      // These are too many for quorum reads, each of which etcd writes to its log. The final verification detects stale results.
      lookUp: (path: string) => this.#peekSource(this.#options.source, path),
      refresh: async (node: TreeNode, ttlSeconds: number): Promise<void> => {
        if (!(await this.#target.refresh(node, ttlSeconds))) await this.#target.recreate(node)
      },
      onLate: (count: number): void => {
        const nowMs = performance.now()
        if (nowMs - this.#lastLateReportMs < LATE_REPORT_INTERVAL_MS) return
        this.#lastLateReportMs = nowMs
        const text = `${count} checks of keys with a TTL were late: copies may expire before the originals`
        this.#options.report.note('ttl-late', text)
      },
    }
  }

  #onEvent(event: EventJson): void {
    this.#lastChangeMs = performance.now()
    const { sourceListsHidden, report } = this.#options
    if (!sourceListsHidden && recordHiddenPath(event.node.key ?? '/', this.#hidden, report))
      this.#hasNewHiddenPaths = true
  }

  /** Runs a task in the background. If it fails, the import ends. */
  #runInBackground(work: Promise<void>): Promise<void> {
    return work.catch((error: unknown) => {
      this.#failure ??= { error }
    })
  }

  #throwIfFailed(): void {
    this.#options.signal.throwIfAborted()
    if (this.#failure !== undefined) throw this.#failure.error
  }

  async #result(verification: TreeVerification): Promise<ClusterImportResult> {
    const { concurrency, signal, paths } = this.#options
    const target = this.#target
    const { inOrderIndex: inOrder } = verification
    const source = await this.#sourceIndex()
    const index = this.#isSameCluster
      ? { inOrder, source, target: source, isBegunAnew: false }
      : await raiseTargetIndex({
          target,
          inOrder,
          source,
          concurrency,
          counts: this.#counts,
          signal,
          keepsHistory: !paths.isWhole,
        })
    return { verification, index, refused: target.refused, refusedCount: target.refusedCount }
  }
}
