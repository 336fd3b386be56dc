/**
 * `GET /muster/v1/events`: streams batches of events for as long as the client reads.
 *
 * This file validates the query and tracks the server's open streams. `event-stream.ts` writes the lines of one stream.
 */

import { ErrorCode, STREAM_KEYS_MAX } from '../../api.ts'
import type { Event } from '../../store/events/event.ts'
import { isBelow, isHiddenBelow, ROOT } from '../../store/tree/path.ts'
import { KeyAuthorizer } from '../access/key-authorizer.ts'
import type { Permit } from '../access/permit.ts'
import type { StreamAuthorizer } from '../access/stream-authorizer.ts'
import type { SharedLimit } from '../clients/shared-limit.ts'
import { closeOnClientEnd } from '../connections/half-close.ts'
import { invalidFieldError, KeyApiError, overloadedError } from '../keys/key-api-error.ts'
import { type BufferedResponse, type LongLivedResponse, successHeaders } from '../keys/responses.ts'
import type { HttpLimits } from '../limits.ts'
import type { MemberPort } from '../ports.ts'
import { sendHead } from '../response/send.ts'
import type { RouteContext } from '../routing/context.ts'
import type { RouteCall } from './call.ts'
import { parseKeyPath } from './call.ts'
import { EventStream, FlushQueue } from './event-stream.ts'
import type { EventsQuery } from './schemas.ts'

/** `X-Accel-Buffering` keeps nginx from buffering the lines. */
const STREAM_HEADERS = ['Content-Type', 'application/x-ndjson', 'X-Accel-Buffering', 'no', 'Cache-Control', 'no-store']

export class EventStreams {
  readonly #member: MemberPort
  readonly #limits: HttpLimits
  readonly #flushQueue: FlushQueue
  readonly #open = new Map<LongLivedResponse, EventStream>()
  readonly #watcherLimit: SharedLimit
  readonly #streamAuthorizer: StreamAuthorizer
  #isEnded = false

  constructor({ member, limits, slicer, createLimit, guard }: RouteContext) {
    this.#streamAuthorizer = guard.streams
    this.#watcherLimit = createLimit('watchersMax')
    this.#member = member
    this.#limits = limits
    this.#flushQueue = new FlushQueue(slicer)
  }

  get count(): number {
    return this.#open.size
  }

  /** Closes the connections of all streams. Clients then reconnect. */
  end(): void {
    this.#isEnded = true
    for (const response of this.#open.keys()) response.destroy()
  }

  /** Makes every stream send a line soon, which reports this member's status. */
  flushAll(): void {
    for (const stream of this.#open.values()) this.#flushQueue.add(stream)
  }

  /** @throws KeyApiError */
  serve({ reply, permit }: RouteCall, query: EventsQuery): void {
    const response = reply.raw
    if (this.#isEnded || response.destroyed) return void response.destroy()
    this.start(permit, query, (headers) => {
      reply.hijack()
      sendHead(response, 200, headers)
      response.req.resume()
      closeOnClientEnd(response)
      return response
    })
  }

  /**
   * @param open Sends the status and headers.
   * @throws KeyApiError before `open` is called.
   */
  start(permit: Permit, query: EventsQuery, open: (headers: BufferedResponse['headers']) => LongLivedResponse): void {
    const { key, recursive = false, hidden: hiddenNames, waitIndex: since = 0, heartbeatMs } = query
    const { socket } = permit.authorizedCaller
    const authorizer = new KeyAuthorizer(permit)
    const [path = '/', ...morePaths] = new Set(key.map((each) => parseKeyPath(each, 'the query', this.#limits)))
    if (morePaths.length >= STREAM_KEYS_MAX)
      throw invalidFieldError(`the query: at most ${STREAM_KEYS_MAX} keys are allowed`)
    for (const each of [path, ...morePaths]) authorizer.enforce('read', each, recursive)
    if (!this.#watcherLimit.tryAcquire(socket)) throw overloadedError('watchersMax')

    const { store } = this.#member
    const stream = new EventStream({
      streamBufferBytesMax: this.#limits.streamBufferBytesMax,
      stallMsMax: this.#limits.stallMsMax,
      member: this.#member,
      flushQueue: this.#flushQueue,
    })
    const paths = morePaths.length === 0 ? { path } : { path, morePaths }
    const request = { ...paths, recursive, since, stream: true, ...stream.sink }
    // A guest may watch a directory without the permission for each key in it, so a hidden key needs a check of its own.
    const maySee = (key: string): boolean =>
      !isHiddenBelow(ROOT, key) ||
      authorizer.may('read', key) ||
      [path, ...morePaths].some((each) => isBelow(key, each))
    const deliver = (event: Event): boolean => (maySee(event.node.key) ? request.deliver(event) : true)
    const result = store.watchers.watch(hiddenNames === undefined ? request : { ...request, hiddenNames, deliver })
    if (result.kind !== 'registered') this.#watcherLimit.release(socket)
    if (result.kind === 'cleared') {
      const cause = `the requested history has been cleared [${result.oldest}/${result.requested}]`
      throw new KeyApiError(ErrorCode.eventIndexCleared, cause, { index: result.storeIndex })
    }
    if (result.kind !== 'registered') throw overloadedError('watchersMax')
    // Skip the first header of `successHeaders`, which is the content type.
    const response = open([...STREAM_HEADERS, ...successHeaders(this.#member, result.index).slice(2)])
    this.#open.set(response, stream)
    response.on('close', () => {
      this.#open.delete(response)
      this.#watcherLimit.release(socket)
    })
    const checkAccess = this.#streamAuthorizer.track(response, permit, () => stream.end())
    stream.begin(response, checkAccess, result.watcher, heartbeatMs)
  }
}
