/**
 * Long polls and streams.
 *
 * Owns: what a watch answers and when, ends from either side, the number of watches. Leaves to others: looking back and
 * matching (store), bytes (fan-out).
 */

import type { ServerResponse } from 'node:http'
import type { Socket } from 'node:net'
import { ErrorCode } from '../../api.ts'
import type { WatchResult } from '../../store/watches/watch.ts'
import type { Watcher } from '../../store/watches/watcher.ts'
import type { SharedLimit } from '../clients/shared-limit.ts'
import { endWithClient } from '../connections/half-close.ts'
import type { HttpLimits } from '../limits.ts'
import type { MemberPort } from '../ports.ts'
import { failRequest } from '../response/internal-errors.ts'
import { sendHead } from '../response/send.ts'
import type { PlainClient } from './client.ts'
import { FanOut, StreamSink } from './fan-out.ts'
import { renderEvent } from './json.ts'
import type { WatchKeyRequest } from './parse.ts'
import { type Answer, errorAnswer, type OpenAnswer, overloadAnswer, sendAnswer, successPairs } from './reply.ts'

/** The watches of one server. */
export class Watches {
  readonly #member: MemberPort
  readonly #places: SharedLimit
  readonly #fanOut: FanOut
  readonly #open = new Set<OpenAnswer>()

  constructor(member: MemberPort, limits: HttpLimits, places: SharedLimit) {
    this.#member = member
    this.#places = places
    this.#fanOut = new FanOut(limits.streamBufferBytesMax, limits.stallMsMax)
  }

  /** How many are waiting or streaming. */
  get count(): number {
    return this.#open.size
  }

  /**
   * Answers a watch: at once with an error or a past event, else with headers now and events as they come.
   *
   * @param holds Asked before each event; see `access/stream-authorizer.ts`.
   */
  start(response: ServerResponse, request: WatchKeyRequest, holds: () => boolean): void {
    const member = this.#member
    if (!this.#places.take(response.req.socket)) {
      sendAnswer(response, overloadAnswer(member, 'watchersMax'))
      return
    }
    const sink = new StreamSink(response)
    const answer = member.store.watchers.watch({
      path: request.path,
      recursive: request.recursive,
      stream: request.stream,
      since: request.since,
      deliver: (event) => {
        try {
          if (!holds()) return true
          if (request.stream) return this.#fanOut.stream(sink, event)
          this.#fanOut.finish(response, event)
        } catch (error) {
          failRequest(response, error)
        }
        return true
      },
      closed: () => response.destroy(),
      ready: () => this.#fanOut.ready(sink),
    })
    const { socket } = response.req
    if (answer.kind !== 'registered') return sendAnswer(response, this.#answerAtOnce(answer, socket))
    sendHead(response, 200, successPairs(member, answer.index))
    response.flushHeaders()
    // A body means nothing here. Left unread, it would stop the reading of the connection, and its end would never be seen.
    response.req.resume()
    endWithClient(response)
    this.#keep(response, answer.watcher, socket)
  }

  /** The same for a long poll of the fast path. @param track Gives `holds`. */
  poll(client: PlainClient, request: WatchKeyRequest, track: (open: OpenAnswer) => () => boolean): void {
    const member = this.#member
    const { socket } = client
    if (!this.#places.take(socket)) return client.answer(overloadAnswer(member, 'watchersMax'))
    const answer = member.store.watchers.watch({
      path: request.path,
      recursive: request.recursive,
      stream: false,
      since: request.since,
      deliver: (event) => {
        try {
          if (holds()) this.#fanOut.finish(open, event)
        } catch (error) {
          client.fail(error)
        }
        return true
      },
      closed: () => socket.destroy(),
    })
    if (answer.kind !== 'registered') return client.answer(this.#answerAtOnce(answer, socket))
    const open = client.open(successPairs(member, answer.index))
    const holds = track(open)
    this.#keep(open, answer.watcher, socket)
  }

  /** Closes the connections of all watches. Clients take that for "ask again". */
  closeAll(): void {
    for (const response of this.#open) response.destroy()
  }

  #answerAtOnce(answer: Exclude<WatchResult, { kind: 'registered' }>, socket: Socket): Answer {
    const member = this.#member
    this.#places.give(socket)
    if (answer.kind === 'full') return overloadAnswer(member, 'watchersMax')
    if (answer.kind === 'found')
      return {
        status: 200,
        pairs: successPairs(member, answer.index),
        body: renderEvent(answer.event),
        isChunked: true,
      }
    const cause = `the requested history has been cleared [${answer.oldest}/${answer.requested}]`
    return errorAnswer(member, ErrorCode.eventIndexCleared, cause, answer.storeIndex)
  }

  #keep(open: OpenAnswer, watcher: Watcher, socket: Socket): void {
    this.#open.add(open)
    open.on('close', () => {
      this.#open.delete(open)
      this.#places.give(socket)
      watcher.cancel()
    })
  }
}
