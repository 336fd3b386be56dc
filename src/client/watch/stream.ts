/**
 * Reads one event stream from a muster server. It parses the lines, detects a silent server, and distinguishes a server without streams
 * from one that fails.
 */

import { STREAM_KEYS_MAX } from '../../api.ts'
import { ApiError, type ClientError } from '../errors.ts'
import { badResponseError, type ChangeJson } from '../keys/node.ts'
import { encodeQuery } from '../keys/target.ts'
import { asClientError, noResponseError, staleError } from '../transport/failures.ts'
import type { Http } from '../transport/http.ts'
import { RESPONSE_BYTES_MAX, type StreamingResponse } from '../transport/transport.ts'
import { isBehind, type Position } from './history.ts'
import type { PollOptions } from './poll.ts'

/**
 * Limits for the requested heartbeat interval, which is a third of `pollMs`. `leanMax` is for lean clients (option `lean`): agents that
 * mostly renew TTLs, of which a cluster may have thousands.
 */
const HEARTBEAT_MS = { min: 100, max: 5_000, leanMax: 6_000 } as const
/** The client fails over after this much silence. A watch should reach another server within 10 s, and this leaves 1 s to reconnect. */
const SILENT_MS_MAX = 9_000
/** Extra time before a server counts as silent. After a process pause, timers fire before the lines that arrived meanwhile are read. */
const SILENCE_GRACE_MS = 20

/** The longest request target. A member accepts 64 KiB for the request line and headers together. */
const TARGET_CHARS_MAX = 48 * 1024
/** Statuses that do not show whether the server supports streams. */
const TRANSIENT_STATUSES: ReadonlySet<number> = new Set([408, 429])

/** One update from a stream or poll. `index` is the store index when the response began, or a later one. */
export interface WatchUpdate extends Position {
  readonly events: readonly ChangeJson[]
  /** All events up to this index have been delivered. 0 if unknown. */
  readonly deliveredUpTo: number
}

/** The server does not support event streams. */
export class NoStreams extends Error {
  override readonly name = 'NoStreams'
  /** The server supports streams, but not for this many keys at once. */
  readonly isTooLong: boolean

  constructor(isTooLong = false) {
    super(isTooLong ? 'these keys are too many for one stream' : 'the server has no streams of events')
    this.isTooLong = isTooLong
  }
}

export type StreamOptions = PollOptions & {
  readonly pollMs: number
  /** Called when the server marks its data as possibly stale, but the stream stays with that server. */
  readonly onStale?: ((error: ClientError) => void) | undefined
}

export function streamTarget(
  paths: readonly string[],
  { recursive, waitIndex, pollMs }: StreamOptions,
  isLean: boolean,
): string {
  const heartbeatMs = Math.round(
    Math.min(isLean ? HEARTBEAT_MS.leanMax : HEARTBEAT_MS.max, Math.max(HEARTBEAT_MS.min, pollMs / 3)),
  )
  const keys = paths.map((key) => encodeQuery({ key })).join('&')
  if (paths.length > STREAM_KEYS_MAX || keys.length > TARGET_CHARS_MAX) throw new NoStreams(true)
  return `/muster/v1/events?${keys}&${encodeQuery({ recursive, waitIndex, heartbeatMs })}`
}

/**
 * Yields an update for the response headers, then one for each line, until the stream ends or goes silent.
 *
 * @param paths Full keys, including any namespace.
 * @returns whether the server ended the stream.
 * @throws NoStreams; ApiError; ClientError; the signal's reason.
 */
export async function* streamOnce(
  http: Http,
  paths: readonly string[],
  options: StreamOptions,
): AsyncGenerator<WatchUpdate, boolean, void> {
  const { pollMs, knownIndex = 0, signal, onWaiting } = options
  signal?.throwIfAborted()
  const releaseWatchSlot = http.acquireWatchSlot()
  const abortController = new AbortController()
  const abort = (): void => abortController.abort()
  signal?.addEventListener('abort', abort, { once: true })
  let endLeaderCheck = (): void => {}
  let failoverError: ClientError | undefined
  let response: StreamingResponse | undefined
  try {
    response = await openStream(http, streamTarget(paths, options, http.settings.lean), abortController.signal)
    const { index, clusterId, body, endpoint } = response
    body.on('error', () => {})
    yield { index, clusterId, events: [], deliveredUpTo: 0 }
    if (isBehind(index, knownIndex)) return false
    endLeaderCheck = http.leaderCheck.addListener(endpoint, {
      onLeaderless: (error) => {
        failoverError = error
        abort()
      },
      onLeaderBack: () => onWaiting?.(),
    })
    // An abandoned generator stays suspended at a `yield`. Without this, its leader checks would keep the process alive.
    body.once('close', endLeaderCheck)
    const silentMs = Math.min(SILENT_MS_MAX, Math.max(pollMs, 3 * HEARTBEAT_MS.min))
    const onSilent = (): void => {
      http.failOver(endpoint, noResponseError(endpoint))
      abort()
    }
    for await (const line of linesOf(response, silentMs, onSilent)) {
      const { index: deliveredUpTo, events, isStale, membersChanged } = parseLine(line)
      if (membersChanged) http.scheduleMemberSync()
      const turnedStale = http.endpoints.updateStale(endpoint, isStale)
      // Move on if the server has just turned stale or another is in use. Otherwise stay, since no better server is known.
      if (turnedStale || (isStale && http.endpoints.current !== endpoint)) throw staleError(endpoint)
      if (isStale) options.onStale?.(staleError(endpoint))
      else if (!http.endpoints.isLeaderless(endpoint)) onWaiting?.()
      yield { index: Math.max(index, deliveredUpTo), clusterId, events, deliveredUpTo }
      // A lean client moves its stream to the server that gets its requests.
      if (http.isRenewingLeanClient && http.endpoints.current !== endpoint) return false
    }
    return true
  } catch (error) {
    signal?.throwIfAborted()
    if (failoverError !== undefined) throw failoverError
    if (response === undefined) throw error
    if (abortController.signal.aborted) return false
    const clientError = asClientError(error, response.endpoint, true)
    http.failOver(response.endpoint, clientError)
    throw clientError
  } finally {
    response?.body.destroy()
    releaseWatchSlot()
    endLeaderCheck()
    signal?.removeEventListener('abort', abort)
  }
}

async function openStream(http: Http, target: string, signal: AbortSignal): Promise<StreamingResponse> {
  let response: StreamingResponse
  try {
    response = await http.open({ method: 'GET', target, signal, bodyTimeoutMs: 0, isWatch: true })
  } catch (error) {
    // A 4xx without an API error code means no streams: the server is etcd, or a proxy that allows only /v2.
    if (!(error instanceof ApiError && error.code === 0 && error.status < 500) || TRANSIENT_STATUSES.has(error.status))
      throw error
    if (error.status === 414 || error.status === 431) throw new NoStreams(true)
    http.streamSupport.recordAttempt(false)
    throw new NoStreams()
  }
  http.streamSupport.recordAttempt(response.clusterId !== '')
  if (response.clusterId !== '') return response
  response.body.on('error', () => {}).destroy()
  throw new NoStreams()
}

/** @param onSilent Called if no data arrives for `silentMs`. Time during which the reader is busy does not count. */
async function* linesOf(
  { body }: StreamingResponse,
  silentMs: number,
  onSilent: () => void,
): AsyncGenerator<string, void, void> {
  const startGracePeriod = (): void => {
    timer = setTimeout(onSilent, SILENCE_GRACE_MS)
  }
  let timer = setTimeout(startGracePeriod, silentMs)
  let partialLine = ''
  try {
    for await (const chunk of body.setEncoding('utf8') as AsyncIterable<string>) {
      clearTimeout(timer)
      const lines = chunk.split('\n')
      lines[0] = partialLine + lines[0]
      partialLine = lines.pop() as string
      if (partialLine.length > RESPONSE_BYTES_MAX) throw badResponseError('no line of events: it is too large')
      yield* lines
      timer = setTimeout(startGracePeriod, silentMs)
    }
  } finally {
    clearTimeout(timer)
  }
}

interface StreamLine {
  readonly index: number
  readonly events: readonly ChangeJson[]
  readonly isStale: boolean
  readonly membersChanged: boolean
}

function parseLine(line: string): StreamLine {
  try {
    const { index, events, staleMs, membersChanged = false } = JSON.parse(line)
    if (typeof index === 'number' && Array.isArray(events))
      return { index, events, isStale: staleMs !== undefined, membersChanged }
  } catch (error) {
    throw badResponseError(`not JSON: ${line.slice(0, 100)}`, error)
  }
  throw badResponseError(`no line of events: ${line.slice(0, 100)}`)
}
