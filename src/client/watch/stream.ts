/**
 * One stream of events from a muster.
 *
 * Owns: its lines, noticing that it has gone silent, and telling a server without streams from one that fails. Leaves to others: servers and
 * fail-over (http), going on (watch).
 */

import { STREAM_KEYS_MAX } from '../../api.ts'
import { ApiError, type ClientError } from '../errors.ts'
import { badAnswer, type ChangeJson } from '../keys/node.ts'
import { encode } from '../keys/target.ts'
import { ANSWER_BYTES_MAX, type OpenAnswer } from '../transport/carrier.ts'
import { asClientError, silentError, staleError } from '../transport/failures.ts'
import type { Http } from '../transport/http.ts'
import { isShort, type Position } from './history.ts'
import type { PollOptions } from './poll.ts'

/** The server is asked for a sign of life three times within a poll's time, but within these bounds. Milliseconds. */
const HEARTBEAT_MS = { min: 100, max: 5_000, leanMax: 6_000 } as const
/** A server that sends nothing for so long is left. That leaves a second of the ten within which watchers move on. */
const SILENT_MS_MAX = 9_000
/** After a pause of this process, timers run before the lines are read that came meanwhile. */
const LAST_LOOK_MS = 20

/** Of a request's target. A member takes 64 KiB for all of the head. */
const TARGET_CHARS_MAX = 48 * 1024
/** Statuses that say nothing of what the server has. */
const PASSING: ReadonlySet<number> = new Set([408, 429])

/** What a server has said. `index` is where the store stood when it began to answer, or later. */
export interface Heard extends Position {
  readonly events: readonly ChangeJson[]
  /** No event up to here is left out. 0: it does not say. */
  readonly seenTo: number
}

/** The server has answered that it has no such streams. */
export class NoStreams extends Error {
  override readonly name = 'NoStreams'
  /** It has them, but not for so many keys at once. */
  readonly isTooLong: boolean

  constructor(isTooLong = false) {
    super(isTooLong ? 'these keys are too many for one stream' : 'the server has no streams of events')
    this.isTooLong = isTooLong
  }
}

export type StreamOptions = PollOptions & {
  readonly pollMs: number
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
  const keys = paths.map((key) => encode({ key })).join('&')
  if (paths.length > STREAM_KEYS_MAX || keys.length > TARGET_CHARS_MAX) throw new NoStreams(true)
  return `/muster/v1/events?${keys}&${encode({ recursive, waitIndex, heartbeatMs })}`
}

/**
 * Yields the head of the answer, and then each line, until the stream ends or goes silent.
 *
 * @param paths as the cluster names them. @returns whether the server ended it. @throws NoStreams; ApiError; ClientError; the signal's reason.
 */
export async function* streamOnce(
  http: Http,
  paths: readonly string[],
  options: StreamOptions,
): AsyncGenerator<Heard, boolean, void> {
  const { pollMs, knownIndex = 0, signal, onWaiting } = options
  signal?.throwIfAborted()
  const endPoll = http.beginPoll()
  const over = new AbortController()
  const end = (): void => over.abort()
  signal?.addEventListener('abort', end, { once: true })
  let endLook = (): void => {}
  let left: ClientError | undefined
  let answer: OpenAnswer | undefined
  try {
    answer = await open(http, streamTarget(paths, options, http.settings.lean), over.signal)
    const { index, clusterId, body, endpoint } = answer
    body.on('error', () => {})
    yield { index, clusterId, events: [], seenTo: 0 }
    if (isShort(index, knownIndex)) return false
    endLook = http.leaderCheck.begin(endpoint, {
      left: (error) => {
        left = error
        end()
      },
      led: () => onWaiting?.(),
    })
    // A reader that never comes back leaves this generator at a `yield`. The checks would then outlive the watch, and keep the process alive.
    body.once('close', endLook)
    const silentMs = Math.min(SILENT_MS_MAX, Math.max(pollMs, 3 * HEARTBEAT_MS.min))
    const onSilent = (): void => {
      http.leave(endpoint, silentError(endpoint))
      end()
    }
    for await (const line of linesOf(answer, silentMs, onSilent)) {
      const { index: seenTo, events, isStale, membersChanged } = parseLine(line)
      if (membersChanged) http.doubtMembers()
      const isNews = http.endpoints.turnsStale(endpoint, isStale)
      // Where there is no better server, what this one still hears is better than nothing.
      if (isNews || (isStale && http.endpoints.current !== endpoint)) throw staleError(endpoint)
      if (isStale) options.onStale?.(staleError(endpoint))
      else if (!http.endpoints.isLeaderless(endpoint)) onWaiting?.()
      yield { index: Math.max(index, seenTo), clusterId, events, seenTo }
      // A lean client keeps its stream where its requests go.
      if (http.hasRenewed && http.endpoints.current !== endpoint) return false
    }
    return true
  } catch (error) {
    signal?.throwIfAborted()
    if (left !== undefined) throw left
    if (answer === undefined) throw error
    if (over.signal.aborted) return false
    const cut = asClientError(error, answer.endpoint, true)
    http.leave(answer.endpoint, cut)
    throw cut
  } finally {
    answer?.body.destroy()
    endPoll()
    endLook()
    signal?.removeEventListener('abort', end)
  }
}

async function open(http: Http, target: string, signal: AbortSignal): Promise<OpenAnswer> {
  let answer: OpenAnswer
  try {
    answer = await http.open({ method: 'GET', target, signal, bodyTimeoutMs: 0, waits: true })
  } catch (error) {
    // Not in the words of the keys API: etcd, or a proxy that lets only /v2 through.
    if (!(error instanceof ApiError && error.code === 0 && error.status < 500) || PASSING.has(error.status)) throw error
    if (error.status === 414 || error.status === 431) throw new NoStreams(true)
    http.streams.tried(false)
    throw new NoStreams()
  }
  http.streams.tried(answer.clusterId !== '')
  if (answer.clusterId !== '') return answer
  answer.body.on('error', () => {}).destroy()
  throw new NoStreams()
}

/** @param onSilent is called when nothing comes for so long. The time in which the reader is busy does not count. */
async function* linesOf(
  { body }: OpenAnswer,
  silentMs: number,
  onSilent: () => void,
): AsyncGenerator<string, void, void> {
  const lookOnceMore = (): void => {
    timer = setTimeout(onSilent, LAST_LOOK_MS)
  }
  let timer = setTimeout(lookOnceMore, silentMs)
  let begun = ''
  try {
    for await (const piece of body.setEncoding('utf8') as AsyncIterable<string>) {
      clearTimeout(timer)
      const lines = piece.split('\n')
      lines[0] = begun + lines[0]
      begun = lines.pop() as string
      if (begun.length > ANSWER_BYTES_MAX) throw badAnswer('no line of events: it is too large')
      yield* lines
      timer = setTimeout(lookOnceMore, silentMs)
    }
  } finally {
    clearTimeout(timer)
  }
}

interface Line {
  readonly index: number
  readonly events: readonly ChangeJson[]
  readonly isStale: boolean
  readonly membersChanged: boolean
}

function parseLine(line: string): Line {
  try {
    const { index, events, staleMs, membersChanged = false } = JSON.parse(line)
    if (typeof index === 'number' && Array.isArray(events))
      return { index, events, isStale: staleMs !== undefined, membersChanged }
  } catch (error) {
    throw badAnswer(`not JSON: ${line.slice(0, 100)}`, error)
  }
  throw badAnswer(`no line of events: ${line.slice(0, 100)}`)
}
