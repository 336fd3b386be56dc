/**
 * Raises the target's store index to the source's.
 *
 * In-order keys are named after indexes. If the target's index is lower, the next POST creates a name that sorts before the copied ones.
 * Queues would lose their order, a lock could be taken from its holder, and POST would fail when the index reaches a copied name. Also,
 * clients that move to the target still wait for indexes of the source.
 *
 * muster raises its index and clears its history in one request. Other targets get dummy writes, up to a limit. No request is sent if the
 * target is already in that state, since clearing the history gives all its watchers error 401.
 */
import { ErrorCode } from '../../api.ts'
import { ApiError } from '../../client/errors.ts'
import type { TransferCounts } from './progress.ts'
import type { TargetCluster } from './target.ts'
import { WorkerPool } from './worker-pool.ts'

/** The most dummy writes for raising the index. A wider gap remains, and is reported. */
const DUMMY_WRITES_MAX = 100_000
/** Retried writes and other clients' writes also move the index, so it is checked again after each round. */
const DUMMY_ROUNDS_MAX = 3
/** The dummy key expires if deleting it fails. */
const DUMMY_TTL_S = 60
const DUMMY_KEY = '/_muster_lift'
/** How long to wait for the error that the history was cleared. It arrives immediately or not at all. */
const HISTORY_POLL_MS = 100

/** The indexes after `raiseTargetIndex`. `muster import --json` prints them under these names. */
export interface RaisedIndex {
  /** The largest index in the name of a copied in-order key, or 0 if there was none. */
  readonly inOrder: number
  /** The source's index. */
  readonly source: number
  /** The target's index. If it is less than `inOrder`, new in-order keys sort before the copied ones. */
  readonly target: number
  /**
   * Whether the target's history was cleared, so that a watch from an index of the source gets error 401. Otherwise it may get unrelated
   * events of the target.
   */
  readonly isBegunAnew: boolean
}

/** `inOrder` is the largest index in the name of a copied in-order key, or 0 if there was none. `source` is the source's store index. */
export interface RaiseIndexOptions {
  readonly target: TargetCluster
  readonly inOrder: number
  readonly source: number
  readonly concurrency: number
  readonly counts: TransferCounts
  readonly signal: AbortSignal
  /** The most dummy writes. Default: `DUMMY_WRITES_MAX`. */
  readonly writesMax?: number
  /**
   * Set this if only a part of the tree, or the target's own export, was copied. Clients of the target's other keys then need its history.
   * Default: false.
   */
  readonly keepsHistory?: boolean
}

/** Raises the target's index as far as needed and possible. @throws ClientError; TransferError; the signal's reason. */
export async function raiseTargetIndex(options: RaiseIndexOptions): Promise<RaisedIndex> {
  const { target, inOrder, source, counts, keepsHistory = false } = options
  const goal = Math.max(inOrder, source)
  const { index: targetIndex } = await target.retry.run((signal) => target.reader.position({ signal }))
  if (targetIndex >= goal) {
    // If an earlier run was interrupted, the events just after the goal would be its own writes.
    const wasHistoryCleared = await isHistoryCleared(target, Math.min(goal + 1, targetIndex))
    if (wasHistoryCleared || keepsHistory)
      return { inOrder, source, target: targetIndex, isBegunAnew: wasHistoryCleared }
  }
  const advanced = await advanceIndex(target, goal, counts, keepsHistory)
  const index = advanced ?? (await raiseByDummyWrites(options))
  return { inOrder, source, target: index, isBegunAnew: advanced !== undefined && !keepsHistory }
}

/**
 * Raises the index of a muster cluster to at least `to`. Returns undefined if the target is not muster, or denies the request. @throws as
 * `raiseTargetIndex`.
 */
export async function advanceIndex(
  target: TargetCluster,
  to: number,
  counts: TransferCounts,
  keepsHistory: boolean,
): Promise<number | undefined> {
  counts.advanced += 1
  try {
    return await target.retry.run((signal) => target.client.advanceIndex(to, { signal, keepsHistory }))
  } catch (error) {
    if (error instanceof ApiError && error.status < 500) {
      counts.advanced -= 1
      return undefined
    }
    throw error
  }
}

/** Whether a watch from `index`, which the target has reached, fails with error 401. @throws as `raiseTargetIndex`. */
async function isHistoryCleared({ client, retry }: TargetCluster, index: number): Promise<boolean> {
  try {
    // Watch a key that no other client writes, since the events themselves are not needed.
    await retry.run((signal) => client.poll(DUMMY_KEY, { waitIndex: index, pollMs: HISTORY_POLL_MS, signal }))
    return false
  } catch (error) {
    if (error instanceof ApiError && error.status < 500) return error.code === ErrorCode.eventIndexCleared
    throw error
  }
}

/** Raises the index by writing a hidden dummy key. Returns the resulting index. */
async function raiseByDummyWrites(options: RaiseIndexOptions): Promise<number> {
  const { target, inOrder, concurrency, counts, signal, writesMax = DUMMY_WRITES_MAX } = options
  const { client, retry } = target
  const position = async (): Promise<number> =>
    (await retry.run((retrySignal) => client.position({ signal: retrySignal }))).index
  let index = await position()
  try {
    for (let rounds = 0; rounds < DUMMY_ROUNDS_MAX && index < inOrder; rounds += 1) {
      if (inOrder - index > writesMax) break
      counts.advanced += 1
      const workers = new WorkerPool(concurrency)
      try {
        for (let left = inOrder - index; left > 0; left -= 1) {
          signal.throwIfAborted()
          await workers.add(async () => {
            const options = { ttl: DUMMY_TTL_S, brief: true }
            const written = await retry.run(() => client.set(DUMMY_KEY, '', options))
            index = Math.max(index, written.index)
          })
        }
        await workers.drain()
      } finally {
        await workers.waitUntilIdle()
      }
      await target.remove(DUMMY_KEY, { dir: false })
      index = Math.max(index, await position())
    }
  } catch (error) {
    // The user may lack permission to write the dummy key.
    if (!(error instanceof ApiError)) throw error
  }
  return index
}
