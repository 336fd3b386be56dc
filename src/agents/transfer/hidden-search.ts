/**
 * Searches etcd's event history for hidden paths.
 *
 * It reads the history once, from the oldest event to the source's current index. `event-feed.ts` reads later events, and `hidden.ts` keeps
 * the paths.
 */
import type { MusterClient } from '../../client/client.ts'
import { ApiError } from '../../client/errors.ts'
import { EventFeed } from './event-feed.ts'
import { EventQueue } from './event-queue.ts'
import type { HiddenPaths } from './hidden.ts'
import type { ProgressReporter } from './progress.ts'
import type { Retrier } from './retry.ts'

/** The time limit for the search. */
const SEARCH_MS_MAX = 15_000
/** The longest wait for an event before the end conditions are checked again. */
const POLL_INTERVAL_MS = 100

export interface HiddenSearchOptions {
  readonly source: MusterClient
  /** Searched recursively. */
  readonly path: string
  readonly retry: Retrier
  /** Receives the paths that are found. */
  readonly hidden: HiddenPaths
  readonly report: ProgressReporter
  readonly signal: AbortSignal
  /** Overrides `SEARCH_MS_MAX`, for tests. */
  readonly searchMs?: number
}

/**
 * Reads the remaining history. If a busy source drops events before they are read, it restarts at the oldest event. Returns the index from
 * which changes must be followed.
 * @throws TransferError if the source stays unreachable; ApiError if it denies access; the signal's reason.
 */
export async function searchHidden(options: HiddenSearchOptions): Promise<number> {
  const { source, retry, report, signal, searchMs = SEARCH_MS_MAX } = options
  const { index } = await retry.run((retrySignal) => source.position({ signal: retrySignal }))
  const endMs = performance.now() + searchMs
  for (let wasLost = false; ; wasLost = true) {
    const { nextIndex, isLost } = await readHistory(options, index, endMs)
    signal.throwIfAborted()
    const isComplete = nextIndex > index
    if (!isComplete && isLost && performance.now() < endMs) continue
    if (!isComplete || wasLost) {
      const why = isComplete
        ? 'the source dropped changes before they were read'
        : `it took longer than ${searchMs / 1000} s`
      report.note(
        'hidden-bound',
        `the history was not searched to its end, hidden keys may be missing (--hidden): ${why}`,
      )
    }
    return Math.max(nextIndex, index + 1)
  }
}

/** Reads the history once, from the oldest event up to an index. */
async function readHistory(
  options: HiddenSearchOptions,
  index: number,
  endMs: number,
): Promise<{ readonly nextIndex: number; readonly isLost: boolean }> {
  const { source, path, retry, hidden, report, signal } = options
  const queue = new EventQueue()
  const onEvent = ({ node }: { readonly node: { readonly key?: string } }): void => {
    recordHiddenPath(node.key ?? '/', hidden, report)
  }
  const feed = new EventFeed({ source, path, fromIndex: await oldestIndex(options), queue, retry, onEvent })
  const abortController = new AbortController()
  let failure: { readonly error: unknown } | undefined
  const feeding = feed.run(AbortSignal.any([signal, abortController.signal])).catch((error: unknown) => {
    failure = { error }
  })
  while (
    feed.nextIndex <= index &&
    queue.lossReason === undefined &&
    failure === undefined &&
    performance.now() < endMs
  ) {
    signal.throwIfAborted()
    await queue.waitForChange(POLL_INTERVAL_MS)
    queue.takeAll()
  }
  abortController.abort()
  await feeding
  if (failure !== undefined) throw failure.error
  return { nextIndex: feed.nextIndex, isLost: queue.lossReason !== undefined }
}

/** Records the path of an event. Returns true if it reveals a new hidden path. */
export function recordHiddenPath(path: string, hidden: HiddenPaths, report: ProgressReporter): boolean {
  if (!hidden.observe(path)) return false
  report.note('hidden', `hidden keys at ${hidden.all.at(-1)}, found in the history`)
  return true
}

/** The oldest index in the history. */
async function oldestIndex({ source, path, retry }: HiddenSearchOptions): Promise<number> {
  try {
    await retry.run((signal) => source.poll(path, { recursive: true, waitIndex: 1, pollMs: POLL_INTERVAL_MS, signal }))
    return 1
  } catch (error) {
    if (!(error instanceof ApiError) || error.code !== 401) throw error
    return Number(/\[(\d+)\//.exec(error.reason)?.[1] ?? error.index)
  }
}
