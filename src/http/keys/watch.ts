/**
 * Long polls and streams.
 *
 * Owns: what a watch answers and when, ends from either side, the number of watches. Leaves to others: looking back and
 * matching (store), bytes (fan-out).
 */

import type { ServerResponse } from 'node:http'
import { ErrorCode } from '../../api.ts'
import type { Watcher } from '../../store/watches/watcher.ts'
import type { SharedLimit } from '../clients/shared-limit.ts'
import { endWithClient } from '../connections/half-close.ts'
import type { HttpLimits } from '../limits.ts'
import type { MemberPort } from '../ports.ts'
import { failRequest } from '../response/internal-errors.ts'
import { sendHead } from '../response/send.ts'
import { FanOut, StreamSink } from './fan-out.ts'
import { renderEvent } from './json.ts'
import type { WatchKeyRequest } from './parse.ts'
import { errorAnswer, overloadAnswer, sendAnswer, successPairs } from './reply.ts'

/** The watches of one server. */
export class Watches {
  readonly #member: MemberPort
  readonly #places: SharedLimit
  readonly #fanOut: FanOut
  readonly #open = new Set<ServerResponse>()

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
   * @param holds Asked before each event; see `access/standing.ts`.
   */
  start(response: ServerResponse, request: WatchKeyRequest, holds?: () => boolean): void {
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
          if (holds?.() === false) return true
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
    if (answer.kind !== 'registered') this.#places.give(response.req.socket)
    switch (answer.kind) {
      case 'cleared': {
        const cause = `the requested history has been cleared [${answer.oldest}/${answer.requested}]`
        sendAnswer(response, errorAnswer(member, ErrorCode.eventIndexCleared, cause, answer.storeIndex))
        return
      }
      case 'full':
        sendAnswer(response, overloadAnswer(member, 'watchersMax'))
        return
      case 'found':
        sendHead(response, 200, successPairs(member, answer.index))
        response.end(renderEvent(answer.event))
        return
      case 'registered':
        sendHead(response, 200, successPairs(member, answer.index))
        response.flushHeaders()
        this.#attend(response, answer.watcher)
    }
  }

  /** Closes the connections of all watches. Clients take that for "ask again". */
  closeAll(): void {
    for (const response of this.#open) response.destroy()
  }

  #attend(response: ServerResponse, watcher: Watcher): void {
    this.#open.add(response)
    // A body means nothing here. Left unread, it would stop the reading of the connection, and its end would never be seen.
    response.req.resume()
    endWithClient(response)
    response.on('close', () => {
      this.#open.delete(response)
      this.#places.give(response.req.socket)
      watcher.cancel()
    })
  }
}
