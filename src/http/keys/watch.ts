/**
 * Serves v2 watches: long polls and streams.
 *
 * The store matches events and searches the history, and `fan-out.ts` writes the events to the sockets.
 */

import type { ServerResponse } from 'node:http'
import type { Socket } from 'node:net'
import { ErrorCode } from '../../api.ts'
import type { WatchResult } from '../../store/watches/watch.ts'
import type { Watcher } from '../../store/watches/watcher.ts'
import type { SharedLimit } from '../clients/shared-limit.ts'
import { closeOnClientEnd } from '../connections/half-close.ts'
import type { HttpLimits } from '../limits.ts'
import type { MemberPort } from '../ports.ts'
import { failRequest } from '../response/internal-errors.ts'
import { sendHead } from '../response/send.ts'
import type { FastPathClient } from './client.ts'
import { FanOut, StreamSink } from './fan-out.ts'
import { renderEvent } from './json.ts'
import type { WatchKeyRequest } from './parse.ts'
import {
  type BufferedResponse,
  errorResponse,
  type LongLivedResponse,
  overloadResponse,
  sendResponse,
  successHeaders,
} from './responses.ts'

/** The watches of one server. */
export class Watches {
  readonly #member: MemberPort
  readonly #limit: SharedLimit
  readonly #fanOut: FanOut
  readonly #open = new Set<LongLivedResponse>()

  constructor(member: MemberPort, limits: HttpLimits, limit: SharedLimit) {
    this.#member = member
    this.#limit = limit
    this.#fanOut = new FanOut(limits.streamBufferBytesMax, limits.stallMsMax)
  }

  /** The number of open watches. */
  get count(): number {
    return this.#open.size
  }

  /**
   * Starts a watch. Responds immediately if there is an error or a matching past event. Otherwise sends the headers now, and events as they
   * occur.
   *
   * @param checkAccess Called before each event. See `access/stream-authorizer.ts`.
   */
  start(response: ServerResponse, request: WatchKeyRequest, checkAccess: () => boolean): void {
    const member = this.#member
    if (!this.#limit.tryAcquire(response.req.socket)) {
      sendResponse(response, overloadResponse(member, 'watchersMax'))
      return
    }
    const sink = new StreamSink(response)
    const result = member.store.watchers.watch({
      path: request.path,
      recursive: request.recursive,
      stream: request.stream,
      since: request.since,
      deliver: (event) => {
        try {
          if (!checkAccess()) return true
          if (request.stream) return this.#fanOut.enqueue(sink, event)
          this.#fanOut.endPoll(response, event)
        } catch (error) {
          failRequest(response, error)
        }
        return true
      },
      onClosed: () => response.destroy(),
      whenReady: () => this.#fanOut.ready(sink),
    })
    const { socket } = response.req
    if (result.kind !== 'registered') return sendResponse(response, this.#immediateResponse(result, socket))
    sendHead(response, 200, successHeaders(member, result.index))
    response.flushHeaders()
    // Discard any request body. Left unread, it would pause the connection, and a disconnect would never be noticed.
    response.req.resume()
    closeOnClientEnd(response)
    this.#register(response, result.watcher, socket)
  }

  /**
   * Like `start`, for a long poll on the fast path.
   * @param track Registers the open response, and returns its access check.
   */
  startLongPoll(
    client: FastPathClient,
    request: WatchKeyRequest,
    track: (open: LongLivedResponse) => () => boolean,
  ): void {
    const member = this.#member
    const { socket } = client
    if (!this.#limit.tryAcquire(socket)) return client.reply(overloadResponse(member, 'watchersMax'))
    const result = member.store.watchers.watch({
      path: request.path,
      recursive: request.recursive,
      stream: false,
      since: request.since,
      deliver: (event) => {
        try {
          if (checkAccess()) this.#fanOut.endPoll(open, event)
        } catch (error) {
          client.fail(error)
        }
        return true
      },
      onClosed: () => socket.destroy(),
    })
    if (result.kind !== 'registered') return client.reply(this.#immediateResponse(result, socket))
    const open = client.open(successHeaders(member, result.index))
    const checkAccess = track(open)
    this.#register(open, result.watcher, socket)
  }

  /** Closes the connections of all watches. Clients then reconnect. */
  closeAll(): void {
    for (const response of this.#open) response.destroy()
  }

  #immediateResponse(result: Exclude<WatchResult, { kind: 'registered' }>, socket: Socket): BufferedResponse {
    const member = this.#member
    this.#limit.release(socket)
    if (result.kind === 'full') return overloadResponse(member, 'watchersMax')
    if (result.kind === 'found')
      return {
        status: 200,
        headers: successHeaders(member, result.index),
        body: renderEvent(result.event),
        isChunked: true,
      }
    const cause = `the requested history has been cleared [${result.oldest}/${result.requested}]`
    return errorResponse(member, ErrorCode.eventIndexCleared, cause, result.storeIndex)
  }

  #register(open: LongLivedResponse, watcher: Watcher, socket: Socket): void {
    this.#open.add(open)
    open.on('close', () => {
      this.#open.delete(open)
      this.#limit.release(socket)
      watcher.cancel()
    })
  }
}
