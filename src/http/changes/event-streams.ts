/**
 * `GET /muster/v1/events`: many events at a time, for as long as the client reads.
 *
 * Owns: the query, and the streams of one server. Leaves to others: the lines of one stream (`event-stream.ts`).
 */

import { ErrorCode, STREAM_KEYS_MAX } from '../../api.ts'
import type { Permit } from '../access/permit.ts'
import { Rights } from '../access/rights.ts'
import type { StreamAuthorizer } from '../access/stream-authorizer.ts'
import type { SharedLimit } from '../clients/shared-limit.ts'
import { endWithClient } from '../connections/half-close.ts'
import { invalidField, overloaded, Refused } from '../keys/refused.ts'
import { type Answer, type OpenAnswer, successPairs } from '../keys/reply.ts'
import type { HttpLimits } from '../limits.ts'
import type { MemberPort } from '../ports.ts'
import { sendHead } from '../response/send.ts'
import type { RouteContext } from '../routing/context.ts'
import type { Call } from './call.ts'
import { pathOf } from './call.ts'
import { EventStream, Flushes } from './event-stream.ts'
import type { EventsQuery } from './schemas.ts'

/** The second keeps nginx from gathering lines. */
const STREAM_PAIRS = ['Content-Type', 'application/x-ndjson', 'X-Accel-Buffering', 'no', 'Cache-Control', 'no-store']

export class EventStreams {
  readonly #member: MemberPort
  readonly #limits: HttpLimits
  readonly #flushes: Flushes
  readonly #open = new Map<OpenAnswer, EventStream>()
  readonly #places: SharedLimit
  readonly #authorizer: StreamAuthorizer
  #isEnded = false

  constructor({ member, limits, slices, share, guard }: RouteContext) {
    this.#authorizer = guard.streams
    this.#places = share('watchersMax')
    this.#member = member
    this.#limits = limits
    this.#flushes = new Flushes(slices)
  }

  get count(): number {
    return this.#open.size
  }

  /** Closes the connections of all streams. Clients take that for "ask again". */
  end(): void {
    this.#isEnded = true
    for (const response of this.#open.keys()) response.destroy()
  }

  /** All streams send a line soon, which says how this member is. */
  flushAll(): void {
    for (const stream of this.#open.values()) this.#flushes.add(stream)
  }

  /** @throws Refused */
  serve({ reply, permit }: Call, query: EventsQuery): void {
    const response = reply.raw
    if (this.#isEnded || response.destroyed) return void response.destroy()
    this.start(permit, query, (pairs) => {
      reply.hijack()
      sendHead(response, 200, pairs)
      response.req.resume()
      endWithClient(response)
      return response
    })
  }

  /** @param open Sends the head. @throws Refused before that. */
  start(permit: Permit, query: EventsQuery, open: (pairs: Answer['pairs']) => OpenAnswer): void {
    const { key, recursive = false, waitIndex: since = 0, heartbeatMs } = query
    const { socket } = permit.holder
    const rights = new Rights(permit)
    const [path = '/', ...morePaths] = new Set(key.map((each) => pathOf(each, 'the query', this.#limits)))
    if (morePaths.length >= STREAM_KEYS_MAX)
      throw invalidField(`the query: at most ${STREAM_KEYS_MAX} keys are allowed`)
    for (const each of [path, ...morePaths]) rights.demand('read', each, recursive)
    if (!this.#places.take(socket)) throw overloaded('watchersMax')

    const { store } = this.#member
    const stream = new EventStream({
      streamBufferBytesMax: this.#limits.streamBufferBytesMax,
      stallMsMax: this.#limits.stallMsMax,
      member: this.#member,
      flushes: this.#flushes,
    })
    const paths = morePaths.length === 0 ? { path } : { path, morePaths }
    const answer = store.watchers.watch({ ...paths, recursive, since, stream: true, ...stream.sink })
    if (answer.kind !== 'registered') this.#places.give(socket)
    if (answer.kind === 'cleared') {
      const cause = `the requested history has been cleared [${answer.oldest}/${answer.requested}]`
      throw new Refused(ErrorCode.eventIndexCleared, cause, { index: answer.storeIndex })
    }
    if (answer.kind !== 'registered') throw overloaded('watchersMax')
    // The first pair of a success is its type.
    const response = open([...STREAM_PAIRS, ...successPairs(this.#member, answer.index).slice(2)])
    this.#open.set(response, stream)
    response.on('close', () => {
      this.#open.delete(response)
      this.#places.give(socket)
    })
    const holds = this.#authorizer.track(response, permit, () => stream.end())
    stream.begin(response, holds, answer.watcher, heartbeatMs)
  }
}
