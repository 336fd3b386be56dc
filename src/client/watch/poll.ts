/**
 * One long poll for a single event, with a timeout.
 *
 * Servers without muster's event stream are polled. etcd's own streams are not used: they end silently when the reader falls behind, and
 * deliver only one event if they start at a past index.
 */

import type { ClientError } from '../errors.ts'
import { badResponseError, type EventJson, parseEvent } from '../keys/node.ts'
import { keyTarget } from '../keys/target.ts'
import { requireTimerMs } from '../options.ts'
import { asClientError, noResponseError } from '../transport/failures.ts'
import type { Http } from '../transport/http.ts'
import { RESPONSE_BYTES_MAX } from '../transport/transport.ts'
import { isBehind } from './history.ts'

/** A poll is restarted after this time, which detects a dead server and advances the index. */
export const POLL_MS_DEFAULT = 30_000

export interface PollOptions {
  readonly recursive?: boolean
  /** The first index of interest. 0 means from now on. */
  readonly waitIndex: number
  /** How long to wait. Default: 30 s. */
  readonly pollMs?: number | undefined
  readonly signal?: AbortSignal | undefined
  /** If the server's index is lower than this, the poll returns at once, so that the caller can check for lag or lost history. */
  readonly knownIndex?: number | undefined
  /** Called when the server starts waiting, unless it is stale or has no leader. Also called when it regains a leader. */
  readonly onWaiting?: (() => void) | undefined
}

/** The result of one poll. */
export interface PollResult {
  /** The store index when the server began to wait. Apart from `event`, no matching event lies between `waitIndex` and this index. */
  readonly index: number
  /** Undefined if the poll timed out, or the server ended the response. */
  readonly event: EventJson | undefined
  /** The server ended the response without an event, as it does when it shuts down. */
  readonly closed: boolean
}

/** A poll result with the id of the cluster that responded. */
export interface ClusterPollResult extends PollResult {
  /** Empty if the server does not report it. */
  readonly clusterId: string
}

/** Waits for one event. @param path The full key, including any namespace. @throws ApiError; ClientError; the signal's reason. */
export async function pollOnce(http: Http, path: string, options: PollOptions): Promise<ClusterPollResult> {
  const { recursive, waitIndex, pollMs = POLL_MS_DEFAULT, knownIndex = 0, signal, onWaiting } = options
  signal?.throwIfAborted()
  requireTimerMs('pollMs', pollMs)
  const releaseWatchSlot = http.acquireWatchSlot()
  const abortController = new AbortController()
  const abort = (): void => abortController.abort()
  signal?.addEventListener('abort', abort, { once: true })
  let timer: NodeJS.Timeout | undefined
  let endLeaderCheck = (): void => {}
  let failoverError: ClientError | undefined
  try {
    const target = keyTarget(path, { wait: true, recursive, waitIndex: waitIndex === 0 ? undefined : waitIndex })
    const request = { method: 'GET', target, signal: abortController.signal, bodyTimeoutMs: 0, isWatch: true } as const
    const { index, clusterId, body, endpoint, isStale } = await http.open(request)
    if (isBehind(index, knownIndex)) {
      body.on('error', () => {}).destroy()
      return { index, event: undefined, closed: false, clusterId }
    }
    endLeaderCheck = http.leaderCheck.addListener(endpoint, {
      onLeaderless: (error) => {
        failoverError = error
        abort()
      },
      onLeaderBack: () => onWaiting?.(),
      onUnreachable: () => {
        if (http.endpoints.current === endpoint) return
        failoverError = noResponseError(endpoint)
        abort()
      },
    })
    if (!isStale && !http.endpoints.isLeaderless(endpoint)) onWaiting?.()
    let text = ''
    try {
      timer = setTimeout(abort, pollMs)
      body.setEncoding('utf8')
      for await (const chunk of body) {
        text += String(chunk)
        if (text.length > RESPONSE_BYTES_MAX) throw badResponseError('no event: it is too large')
      }
    } catch (error) {
      signal?.throwIfAborted()
      if (failoverError !== undefined) throw failoverError
      if (abortController.signal.aborted) return { index, event: undefined, closed: false, clusterId }
      const clientError = asClientError(error, endpoint, true)
      http.failOver(endpoint, clientError)
      throw clientError
    }
    const closed = text.trim() === ''
    return { index, event: closed ? undefined : parseEvent(text, true), closed, clusterId }
  } catch (error) {
    signal?.throwIfAborted()
    throw error
  } finally {
    releaseWatchSlot()
    endLeaderCheck()
    clearTimeout(timer)
    signal?.removeEventListener('abort', abort)
  }
}
