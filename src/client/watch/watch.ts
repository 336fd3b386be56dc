/**
 * A watch that goes on for ever.
 *
 * Owns: where it stands in the history, resuming, telling when events were lost, which events are its own. Leaves to others:
 * one stream or poll (stream, poll), servers and fail-over (http).
 *
 * It never passes over an event in silence: it begins at an index even when it begins now, and an answer moves it on only as far
 * as the server says that it has looked.
 */
import { posix } from 'node:path'
import { ApiError, ClientError } from '../errors.ts'
import { type ChangeJson, type EventJson, plainEvent } from '../keys/node.ts'
import type { Prefix } from '../keys/prefix.ts'
import { keyTarget } from '../keys/target.ts'
import { checkMs } from '../options.ts'
import { errorOf } from '../transport/failures.ts'
import type { Http } from '../transport/http.ts'
import { type Position, WatchedHistory } from './history.ts'
import { POLL_MS_DEFAULT, pollOnce } from './poll.ts'
import { PollTimeout } from './poll-timeout.ts'
import { type Heard, NoStreams, type StreamOptions, streamOnce } from './stream.ts'

export interface WatchOptions {
  /** Also what is below. Hidden keys below are left out, as servers do for those who wait. */
  readonly recursive?: boolean
  /** The first index wanted: one more than that of what you have read. 0 or none: what happens from now on. */
  readonly from?: number | undefined
  /**
   * What you have read, instead of `from`: an answer of this client. Then it is noticed as well when that history is gone though
   * nobody says so: the store came back without its data, or another cluster answers.
   */
  readonly after?: Position | undefined
  /**
   * A silent stream or a poll is begun anew after this long at most: a server that is gone is noticed then.
   * Milliseconds; 30 s by default.
   */
  readonly pollMs?: number | undefined
  readonly signal?: AbortSignal | undefined
  /**
   * Called with each failure that is got over, and with undefined whenever a server answers: for those who say that what they
   * show may be old. Should be quick and never throw.
   */
  readonly onContact?: ((failure: ClientError | undefined) => void) | undefined
}

/** What a watch yields. */
export type Watched =
  | { readonly kind: 'event'; readonly event: EventJson; readonly index: number }
  /**
   * Events were lost: the history no longer reaches back, the store has lost its data, or another cluster answers under these
   * addresses. What follows comes after `index`: read everything again, with `quorum`, so that what you read is not older.
   */
  | { readonly kind: 'resync'; readonly index: number }

/** Several events at a time, or none. */
export type Batch =
  /** `index`: every event up to there has been yielded. */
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
        yield { kind: 'event', event: plainEvent(change), index: indexOf(change) }
      }
    }
  }
}

/** The watch behind `watch` and `follow`. @throws NoStreams for several paths, where the servers can only be polled. */
export async function* watchBatches(
  http: Http,
  prefix: Prefix,
  paths: readonly string[],
  options: WatchOptions,
): AsyncGenerator<Batch, void, void> {
  const { recursive = false, pollMs = POLL_MS_DEFAULT, after, signal, onContact } = options
  checkMs('pollMs', pollMs)
  const pollTimeout = new PollTimeout(pollMs)
  const fulls = paths.map((path) => cleaned(prefix.full(path)))
  const [full = '/'] = fulls
  const isOver = (): boolean => http.interruption(signal) !== undefined
  const rest = (failures: number, error: ClientError): Promise<void> =>
    http.rest({ method: 'GET', target: keyTarget(full, { wait: true }), signal }, failures, error)
  const history = new WatchedHistory(after ?? { index: 0, clusterId: '' }, http.cluster.generation)
  let next = after === undefined ? (options.from ?? 0) : after.index + 1
  /** The server at which is waited is behind, and was found to lag only. */
  let lags = false
  let failures = 0
  const onWaiting = onContact === undefined ? undefined : (): void => onContact(undefined)
  while (!isOver()) {
    try {
      if (next === 0) {
        const now = await positionNow(http, full, signal)
        history.note(now)
        next = now.index + 1
      }
      const asked = {
        recursive,
        waitIndex: next,
        pollMs,
        knownIndex: lags ? 0 : history.index,
        signal,
        onWaiting,
        onStale: onContact,
      }
      for await (const heard of askOnce(http, fulls, asked, pollTimeout)) {
        if (heard === 'closed') {
          failures += 1
          await rest(failures, ended())
          break
        }
        const verdict = await history.judge(heard, http, full, signal)
        lags = verdict.kind === 'lags'
        if (verdict.kind === 'gone') {
          history.restart(verdict.now)
          next = verdict.now.index + 1
          yield { kind: 'resync', index: verdict.now.index }
          break
        }
        const { events, seenTo, clusterId } = heard
        history.note({ index: events.length > 0 ? seenTo : heard.index, clusterId })
        if (seenTo === 0) continue
        if (!heard.isLast) failures = 0
        // From an idle answer too the index moves on with the server's, so that the history never runs away from it.
        next = Math.max(next, seenTo + 1)
        tellLag(http, paths[0] ?? '/', heard)
        const own = events.filter(({ node }) => fulls.some((each) => isAbout(each, recursive, node.key)))
        yield { kind: 'events', events: own.map((event) => prefix.change(event)), index: next - 1 }
      }
    } catch (error) {
      if (isOver()) return
      if (!(error instanceof ClientError)) throw error
      const isLost = error instanceof ApiError && error.code === 401
      if (!isLost && !http.isPassing(error)) throw error
      if (isLost) {
        next = error.index + 1
        history.restart({ index: error.index, clusterId: '' })
      } else onContact?.(error)
      failures += 1
      // A history that is lost twice in a row may be lost all the time: that must not become a tight loop.
      if (!isLost || failures > 1) await rest(failures, error)
      if (isLost && !isOver()) yield { kind: 'resync', index: error.index }
    }
  }
}

/** One stream, or one poll where there are no streams. `closed`: the server has ended its answer, as one does that stops. */
async function* askOnce(
  http: Http,
  paths: readonly string[],
  asked: StreamOptions,
  pollTimeout: PollTimeout,
): AsyncGenerator<(Heard & { readonly isLast?: boolean }) | 'closed', void, void> {
  try {
    if (!http.streams.isWorthTrying) throw new NoStreams()
    if (yield* streamOnce(http, paths, asked)) yield 'closed'
    return
  } catch (error) {
    if (!(error instanceof NoStreams) || paths.length > 1) throw error
  }
  const beganMs = performance.now()
  const { index, clusterId, event, closed } = await pollOnce(http, paths[0] ?? '/', {
    ...asked,
    pollMs: pollTimeout.pollMs,
  })
  pollTimeout.polled(index, beganMs)
  if (event === undefined) yield { index, clusterId, events: [], seenTo: index, isLast: closed }
  else yield { index, clusterId, events: [event], seenTo: Math.max(asked.waitIndex, indexOf(event)) }
  if (closed) yield 'closed'
}

function tellLag(http: Http, path: string, { events, index: storeIndex }: Heard): void {
  if (http.settings.hooks.watchLag === undefined) return
  for (const index of events.map(indexOf))
    http.tell('watchLag', { path, index, behind: Math.max(0, storeIndex - index) })
}

export function indexOf({ node }: EventJson): number {
  return node.modifiedIndex ?? 0
}

/** Where the store stands now, from whoever may read the key. */
async function positionNow(http: Http, path: string, signal: AbortSignal | undefined): Promise<Position> {
  const answer = await http.ask({ method: 'HEAD', target: keyTarget(path, {}), signal })
  const { status, index } = answer
  if (status !== 200 && status !== 404 && index === 0) throw errorOf(answer)
  return answer
}

/**
 * Whether an event concerns what is watched. The history of etcd knows hidden keys, which live watchers do not see, and 2.x
 * takes the removal of `/a` for one of all keys that begin with `/a`.
 */
export function isAbout(path: string, recursive: boolean, key: string | undefined): boolean {
  if (key === undefined || key === path || key === '/' || path.startsWith(`${key}/`)) return true
  if (!recursive) return false
  const below = path === '/' ? key : key.startsWith(`${path}/`) ? key.slice(path.length) : undefined
  return below !== undefined && !below.includes('/_')
}

/** The path as servers see it. */
export function cleaned(path: string): string {
  const clean = posix.normalize(path.toWellFormed())
  return clean === '/' ? clean : clean.replace(/\/$/, '')
}

function ended(): ClientError {
  return new ClientError('MUSTER_CLIENT_ANSWER_CUT', 'the server ended the watch without an event', {
    definite: true,
    retriable: true,
  })
}
