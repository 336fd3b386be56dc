/**
 * An endless watch, built from a series of streams or long polls. It resumes after failures, filters events, and reports lost history.
 *
 * It never skips an event silently. It always starts at an explicit index, and advances only as far as a server reports that it has
 * delivered all events.
 */
import { posix } from 'node:path'
import { ApiError, ClientError } from '../errors.ts'
import { type ChangeJson, type EventJson, eventIndexOf, withoutMetadata } from '../keys/node.ts'
import type { Prefix } from '../keys/prefix.ts'
import { keyTarget } from '../keys/target.ts'
import { requireTimerMs } from '../options.ts'
import type { Http } from '../transport/http.ts'
import { type Position, WatchedHistory } from './history.ts'
import { POLL_MS_DEFAULT, pollOnce } from './poll.ts'
import { PollTimeout } from './poll-timeout.ts'
import { fetchPosition, fetchQuorumPosition } from './position.ts'
import { NoStreams, type StreamOptions, streamOnce, type WatchUpdate } from './stream.ts'

export { eventIndexOf }

export interface WatchOptions {
  /** Also watch everything below the key. Hidden keys below it are left out, as servers do for live watchers. */
  readonly recursive?: boolean
  /** The first index to deliver: one more than the index that you have read. 0 or omitted means from now on. */
  readonly from?: number | undefined
  /**
   * An earlier result of this client, instead of `from`. The watch then also detects a store that has lost its data, or another cluster,
   * for which servers report no error.
   */
  readonly after?: Position | undefined
  /** A silent stream or a poll is restarted after this time at the latest, which detects a dead server. Default: 30 s. */
  readonly pollMs?: number | undefined
  readonly signal?: AbortSignal | undefined
  /**
   * Called with each error that is retried, and with undefined whenever a server responds. Use it to mark data as stale. It should be
   * quick, and must not throw.
   */
  readonly onContact?: ((failure: ClientError | undefined) => void) | undefined
}

/** An item that a watch yields. */
export type Watched =
  | { readonly kind: 'event'; readonly event: EventJson; readonly index: number }
  /**
   * Events were lost: the history no longer reaches back far enough, the store has lost its data, or another cluster responds. The watch
   * continues after `index`. Read everything again with `quorum`, so that the data is not older than that.
   */
  | { readonly kind: 'resync'; readonly index: number }

/** A batch of zero or more events, or a resync. */
export type WatchBatch =
  /** All events up to `index` have now been yielded. */
  | { readonly kind: 'events'; readonly events: readonly ChangeJson[]; readonly index: number }
  | Extract<Watched, { readonly kind: 'resync' }>

/** See `Keys.watch`. */
export async function* watchKey(
  http: Http,
  prefix: Prefix,
  path: string,
  options: WatchOptions,
): AsyncGenerator<Watched, void, void> {
  for await (const batch of watchBatches(http, prefix, [path], options)) {
    if (batch.kind === 'resync') yield batch
    else {
      for (const change of batch.events) {
        if (http.interruption(options.signal) !== undefined) return
        yield { kind: 'event', event: withoutMetadata(change), index: eventIndexOf(change) }
      }
    }
  }
}

/** The watch loop behind `watch` and `follow`. @throws NoStreams for several paths if the servers support only long polls. */
export async function* watchBatches(
  http: Http,
  prefix: Prefix,
  paths: readonly string[],
  options: WatchOptions,
): AsyncGenerator<WatchBatch, void, void> {
  const { recursive = false, pollMs = POLL_MS_DEFAULT, after, signal, onContact } = options
  requireTimerMs('pollMs', pollMs)
  const pollTimeout = new PollTimeout(pollMs)
  const fullPaths = paths.map((path) => normalizeKeyPath(prefix.toFullKey(path)))
  const [firstPath = '/'] = fullPaths
  const isStopped = (): boolean => http.interruption(signal) !== undefined
  const backOff = (failures: number, error: ClientError): Promise<void> =>
    http.backOff({ method: 'GET', target: keyTarget(firstPath, { wait: true }), signal }, failures, error)
  const history = new WatchedHistory(after ?? { index: 0, clusterId: '' }, http.clusterGuard.generation)
  let nextIndex = after === undefined ? (options.from ?? 0) : after.index + 1
  /** The current server is behind, and a linearizable read has confirmed that it only lags. */
  let isServerLagging = false
  let failures = 0
  const onWaiting = onContact === undefined ? undefined : (): void => onContact(undefined)
  while (!isStopped()) {
    try {
      if (nextIndex === 0) {
        const now = await fetchPosition(http, firstPath, signal)
        history.observe(now)
        nextIndex = now.index + 1
      }
      const streamOptions = {
        recursive,
        waitIndex: nextIndex,
        pollMs,
        knownIndex: isServerLagging ? 0 : history.index,
        signal,
        onWaiting,
        onStale: onContact,
      }
      for await (const update of streamOrPoll(http, fullPaths, streamOptions, pollTimeout)) {
        if (update === 'closed') {
          failures += 1
          await backOff(failures, watchEndedError())
          break
        }
        const historyCheck = await history.verify(
          update,
          () => fetchQuorumPosition(http, firstPath, signal),
          http.clusterGuard.generation,
        )
        isServerLagging = historyCheck.kind === 'lagging'
        if (historyCheck.kind === 'gone') {
          history.restart(historyCheck.now)
          nextIndex = historyCheck.now.index + 1
          yield { kind: 'resync', index: historyCheck.now.index }
          break
        }
        const { events, deliveredUpTo, clusterId } = update
        history.observe({ index: events.length > 0 ? deliveredUpTo : update.index, clusterId })
        if (deliveredUpTo === 0) continue
        if (!update.isClosedByServer) failures = 0
        // Advance even without events, so that the index does not fall out of the server's history.
        nextIndex = Math.max(nextIndex, deliveredUpTo + 1)
        reportLag(http, paths[0] ?? '/', update)
        const relevant = events.filter(({ node }) => fullPaths.some((each) => affectsPath(each, recursive, node.key)))
        yield { kind: 'events', events: relevant.map((event) => prefix.relativeChange(event)), index: nextIndex - 1 }
      }
    } catch (error) {
      if (isStopped()) return
      if (!(error instanceof ClientError)) throw error
      const isHistoryCleared = error instanceof ApiError && error.code === 401
      if (!isHistoryCleared && !http.isTransient(error)) throw error
      if (isHistoryCleared) {
        nextIndex = error.index + 1
        history.restart({ index: error.index, clusterId: '' })
      } else onContact?.(error)
      failures += 1
      // Back off if the history is lost twice in a row, to avoid a tight loop.
      if (!isHistoryCleared || failures > 1) await backOff(failures, error)
      if (isHistoryCleared && !isStopped()) yield { kind: 'resync', index: error.index }
    }
  }
}

/** Runs one stream, or one poll if streams are not supported. Yields `closed` if the server ended the response, as on shutdown. */
async function* streamOrPoll(
  http: Http,
  paths: readonly string[],
  streamOptions: StreamOptions,
  pollTimeout: PollTimeout,
): AsyncGenerator<(WatchUpdate & { readonly isClosedByServer?: boolean }) | 'closed', void, void> {
  try {
    if (!http.streamSupport.isWorthTrying) throw new NoStreams()
    if (yield* streamOnce(http, paths, streamOptions)) yield 'closed'
    return
  } catch (error) {
    if (!(error instanceof NoStreams) || paths.length > 1) throw error
  }
  const beganMs = performance.now()
  const { index, clusterId, event, closed } = await pollOnce(http, paths[0] ?? '/', {
    ...streamOptions,
    pollMs: pollTimeout.pollMs,
  })
  pollTimeout.recordPoll(index, beganMs)
  if (event === undefined) yield { index, clusterId, events: [], deliveredUpTo: index, isClosedByServer: closed }
  else
    yield { index, clusterId, events: [event], deliveredUpTo: Math.max(streamOptions.waitIndex, eventIndexOf(event)) }
  if (closed) yield 'closed'
}

function reportLag(http: Http, path: string, { events, index: storeIndex }: WatchUpdate): void {
  if (http.settings.hooks.watchLag === undefined) return
  for (const index of events.map(eventIndexOf))
    http.callHook('watchLag', { path, index, behind: Math.max(0, storeIndex - index) })
}

/**
 * Whether an event concerns the watched path. The client filters because etcd's history includes hidden keys, which live watchers do not
 * see, and etcd 2.x reports the removal of `/a` to watchers of all keys that begin with `/a`.
 */
export function affectsPath(path: string, recursive: boolean, key: string | undefined): boolean {
  if (key === undefined || key === path || key === '/' || path.startsWith(`${key}/`)) return true
  if (!recursive) return false
  const relativePath = path === '/' ? key : key.startsWith(`${path}/`) ? key.slice(path.length) : undefined
  return relativePath !== undefined && !relativePath.includes('/_')
}

/** Normalizes a path as the servers do. */
export function normalizeKeyPath(path: string): string {
  const clean = posix.normalize(path.toWellFormed())
  return clean === '/' ? clean : clean.replace(/\/$/, '')
}

function watchEndedError(): ClientError {
  return new ClientError('MUSTER_CLIENT_ANSWER_CUT', 'the server ended the watch without an event', {
    definite: true,
    retriable: true,
  })
}
