/**
 * Handles a request to `/v2/keys`, from either its fastify route or the fast path.
 *
 * Errors are checked in etcd's order: parameters, then authentication, then the store. This is the hot path, so only a denial creates a
 * promise.
 */

import { ERRORS } from '../../api.ts'
import type { KeyAccessRequest } from '../../auth/access.ts'
import type { CommandFailure } from '../../store/commands/outcome.ts'
import { isSmallQueue, narrowToTicket } from '../../store/tree/listing.ts'
import type { Node } from '../../store/tree/node.ts'
import { cleanPath } from '../../store/tree/path.ts'
import type { AccessDenial, Permit } from '../access/permit.ts'
import type { SharedLimit } from '../clients/shared-limit.ts'
import type { ClusterRefusal, ClusterWriteResult } from '../ports.ts'
import type { RouteContext } from '../routing/context.ts'
import type { Chunks } from './chunks.ts'
import { sendChunks } from './chunks.ts'
import type { FastPathClient, RoutedClient } from './client.ts'
import { fitsOneChunk, renderErrorInChunks, renderEvent, renderEventInChunks, renderFileInChunks } from './json.ts'
import { applyValueLimit, exceededKeyLimit } from './key-limits.ts'
import { isSmallListing, listingText, sendListing } from './listing.ts'
import type { KeysMethod, ReadRequest, WatchKeyRequest, WriteRequest } from './parse.ts'
import { parseKeysRequest } from './parse.ts'
import { RefreshPacer } from './refresh-pacer.ts'
import type { BufferedResponse, LongLivedResponse } from './responses.ts'
import {
  deniedResponse,
  errorHeaders,
  errorResponse,
  eventResponse,
  failureResponse,
  fileResponse,
  overloadResponse,
  successHeaders,
} from './responses.ts'
import { TinyListings, tinyListingNodes } from './tiny-listings.ts'
import { Watches } from './watch.ts'

export interface KeysInput {
  readonly method: KeysMethod
  /** The decoded, cleaned path after `/v2/keys`. It is empty or begins with `/`, and may have one trailing slash. */
  readonly path: string
  /** The raw query string, without `?`. */
  readonly query: string
  /** The form as Latin-1 text, or an empty string. */
  readonly body: string
}

interface KeysExchange<C = RoutedClient | FastPathClient> {
  readonly client: C
  readonly permit: Permit
  /** The method label for metrics. */
  readonly method: string
  readonly startMs: number
}

type ValidRequest = ReadRequest | WriteRequest | WatchKeyRequest
type WriteOutcome = ClusterWriteResult | AccessDenial

export class KeysHandler {
  readonly watches: Watches
  readonly #context: RouteContext
  readonly #listingLimit: SharedLimit
  readonly #tinyListings: TinyListings
  readonly #refreshes = new RefreshPacer()

  constructor(context: RouteContext) {
    this.#context = context
    this.watches = new Watches(context.member, context.limits, context.createLimit('watchersMax'))
    this.#listingLimit = context.createLimit('listingsMax')
    this.#tinyListings = new TinyListings(context.limits.bodyCacheBytesMax)
  }

  handle({ method, path, query, body }: KeysInput, permit: Permit, client: RoutedClient | FastPathClient): void {
    const { member, limits } = this.#context
    const exchange = { client, permit, method, startMs: performance.now() }
    const request =
      exceededKeyLimit(method, path, limits) ??
      applyValueLimit(parseKeysRequest(method, path === '' ? '/' : cleanPath(path), query, body, member), limits)
    if (request.kind === 'invalid') return this.#finish(exchange, errorResponse(member, request.code, request.cause))
    const access = { key: path, write: method !== 'GET' && method !== 'HEAD', recursive: request.recursive }
    if (permit.require((caller) => caller.may(access))) this.#serve(exchange, request)
    // Only the route can see whether the request has `X-Muster-Login: explain`.
    else if ('decline' in client && permit.caller.identity !== 'guest') client.decline()
    else this.#retryAfterCatchUp(exchange, request, access).catch((error) => client.fail(error))
  }

  #serve(exchange: KeysExchange, request: ValidRequest): void {
    const { client, permit, startMs } = exchange
    if (request.kind === 'watch') this.#watch(exchange, request)
    else if ('decline' in client && this.#willStream(request)) client.decline()
    else if (request.kind === 'write') this.#write(exchange, request)
    else if (request.quorum) this.#readWithQuorum({ client, permit, method: 'QGET', startMs }, request)
    else this.#read(exchange, request)
  }

  async #retryAfterCatchUp(exchange: KeysExchange, request: ValidRequest, access: KeyAccessRequest): Promise<void> {
    const { guard, member } = this.#context
    const permit = guard.createPermit(await guard.reidentifyAfterCatchUp(exchange.permit.caller))
    if (!permit.require((caller) => caller.may(access)))
      this.#finish(exchange, deniedResponse(member, permit.caller, access))
    else if (!exchange.client.socket.destroyed) this.#serve({ ...exchange, permit }, request)
  }

  /** Whether the response would be sent in chunks: a larger listing or a long value, including a long previous value. */
  #willStream(request: ReadRequest | WriteRequest): boolean {
    // Without quorum, `#read` can decline just as early. That saves a second lookup.
    if (request.kind === 'read' && !request.quorum) return false
    const found = this.#context.member.store.tree.get(request.kind === 'read' ? request.path : request.command.path)
    if ('ok' in found) return false
    if (!found.dir) return !fitsOneChunk(found.value)
    if (request.kind === 'write') return false
    return request.queueTicket === undefined ? !tinyListingNodes(found, request.recursive) : !isSmallQueue(found)
  }

  #watch({ client, permit }: KeysExchange, request: WatchKeyRequest): void {
    const { meter, clients, guard, closing } = this.#context
    if ('decline' in client && (request.stream || closing.aborted)) return client.decline(true)
    meter.watches.inc()
    const track = (open: LongLivedResponse): (() => boolean) => guard.streams.track(open, permit)
    if ('decline' in client) {
      clients.recordRequest(client.socket)
      return this.watches.startLongPoll(client, request, track)
    }
    client.stream((response) => {
      // If the server began to close while this request was being authenticated, nothing else would end the watch.
      if (closing.aborted) response.destroy()
      else this.watches.start(response, request, track(response))
    })
  }

  /** @param isScheduled Whether this call runs in its own time slice, in which a large listing may start. */
  #read(exchange: KeysExchange, request: ReadRequest, isScheduled = false): void {
    const { member } = this.#context
    const { store } = member
    const { client } = exchange
    let found = store.tree.get(request.path)
    if ('ok' in found) {
      store.countGet(false)
      return this.#finish(exchange, failureResponse(member, found))
    }
    // A larger queue is no small listing either, so `#list` schedules it and it comes back here.
    if (request.queueTicket !== undefined && found.dir && (isScheduled || isSmallQueue(found)))
      found = narrowToTicket(found, request.queueTicket)
    const buffered = found.dir ? this.#tinyListingResponse(found, request) : fileResponse(member, found)
    if (buffered !== undefined) this.#finish(exchange, buffered)
    else if ('decline' in client) return client.decline()
    else if (found.dir) return this.#list({ ...exchange, client }, request, found, isScheduled)
    else {
      const chunks = renderFileInChunks(found, member.clockNowMs())
      this.#sendChunked({ ...exchange, client }, 200, successHeaders(member, store.storeIndex), chunks)
    }
    store.countGet(true)
  }

  #tinyListingResponse(directory: Node, request: ReadRequest): BufferedResponse | undefined {
    const { member } = this.#context
    const clockMs = member.clockNowMs()
    // The cache can only tell whole listings apart: another predecessor may change neither the count nor the newest index.
    const body =
      request.queueTicket === undefined
        ? this.#tinyListings.textOf(directory, request, clockMs)
        : tinyListingNodes(directory, false) && listingText({ ...request, directory, clockMs })
    return body === undefined
      ? undefined
      : { status: 200, headers: successHeaders(member, member.store.storeIndex), body }
  }

  #list(exchange: KeysExchange<RoutedClient>, request: ReadRequest, directory: Node, isScheduled: boolean): void {
    const { member, slicer, limits } = this.#context
    const { recursive, sorted } = request
    if (!this.#listingLimit.tryAcquire(exchange.client.socket))
      return this.#finish(exchange, overloadResponse(member, 'listingsMax'))
    if (!isScheduled && !isSmallListing(directory, recursive))
      return slicer.add(() => this.#readScheduled(exchange, request))
    member.store.countGet(true)
    const headers = successHeaders(member, member.store.storeIndex)
    const listing = { directory, recursive, sorted, clockMs: member.clockNowMs(), headers }
    exchange.client.stream((response) => {
      sendListing(response, listing, slicer, limits.stallMsMax, () => {
        this.#listingLimit.release(exchange.client.socket)
        if (!response.destroyed) this.#recordMetrics(exchange, 200)
      })
    })
  }

  #readScheduled(exchange: KeysExchange, request: ReadRequest): true {
    this.#listingLimit.release(exchange.client.socket)
    exchange.permit.revalidate((denial) => {
      try {
        if (denial !== undefined) this.#finish(exchange, failureResponse(this.#context.member, denial))
        else if (!exchange.client.socket.destroyed) this.#read(exchange, request, true)
      } catch (error) {
        exchange.client.fail(error)
      }
    })
    return true
  }

  #readWithQuorum(exchange: KeysExchange, request: ReadRequest): void {
    const { member } = this.#context
    this.#inFlight<ClusterRefusal | AccessDenial | undefined>(
      exchange,
      (done) => exchange.permit.quorumRead(done),
      (refusal) =>
        refusal === undefined
          ? this.#read(exchange, request)
          : this.#finish(exchange, failureResponse(member, refusal)),
    )
  }

  #write(exchange: KeysExchange, { command, noValueOnSuccess }: WriteRequest): void {
    const write = (done: (outcome: WriteOutcome) => void): void => exchange.permit.write(command, done)
    const isRefresh = 'refresh' in command && command.refresh
    this.#inFlight<WriteOutcome>(
      exchange,
      isRefresh
        ? (done) => this.#refreshes.add(exchange.client.socket, this.#ttlLeftMs(command.path), write, done)
        : write,
      (outcome) => this.#respondToWrite(exchange, outcome, noValueOnSuccess),
    )
  }

  /** 0 or less if the key is missing or has no TTL. */
  #ttlLeftMs(path: string): number {
    const { member } = this.#context
    return (member.store.tree.find(path)?.deadlineMs ?? 0) - member.clockNowMs()
  }

  #respondToWrite(exchange: KeysExchange, outcome: WriteOutcome, hasNoValue: boolean): void {
    const { member, meter } = this.#context
    const { client } = exchange
    if (!outcome.ok) {
      if ('condition' in outcome) meter.failedProposals.inc()
      const isLong = 'cause' in outcome && !fitsOneChunk(outcome.cause)
      if (isLong && 'stream' in client) return this.#sendChunkedFailure({ ...exchange, client }, outcome)
      return this.#finish(exchange, failureResponse(member, outcome))
    }
    const { event } = outcome
    const status = event.created ? 201 : 200
    const buffered = eventResponse(member, event, hasNoValue)
    if (buffered !== undefined) this.#finish(exchange, buffered)
    else if ('stream' in client)
      this.#sendChunked(
        { ...exchange, client },
        status,
        successHeaders(member, event.index),
        renderEventInChunks(event),
      )
    // A concurrent write stored a long value after this request was accepted, so `prevNode` is long. It is too late to decline the request.
    else this.#finish(exchange, { status, headers: successHeaders(member, event.index), body: renderEvent(event) })
  }

  /** Runs an operation that waits for the cluster, and counts it against `inFlightMax`. */
  #inFlight<T>(
    exchange: KeysExchange,
    begin: (done: (result: T) => void) => void,
    onResult: (result: T) => void,
  ): void {
    const { inFlight, member } = this.#context
    if (!inFlight.tryAcquire(exchange.client.socket))
      return this.#finish(exchange, overloadResponse(member, 'inFlightMax'))
    try {
      begin((result) => {
        inFlight.release(exchange.client.socket)
        try {
          onResult(result)
        } catch (error) {
          exchange.client.fail(error)
          this.#recordMetrics(exchange, 500)
        }
      })
    } catch (error) {
      // The member has not accepted the operation, so the callback will never run.
      inFlight.release(exchange.client.socket)
      throw error
    }
  }

  #sendChunkedFailure(exchange: KeysExchange<RoutedClient>, { code, cause, storeIndex }: CommandFailure): void {
    const { status, message } = ERRORS[code]
    const headers = errorHeaders(this.#context.member, storeIndex)
    this.#sendChunked(exchange, status, headers, renderErrorInChunks(code, message, cause, storeIndex))
  }

  #sendChunked(
    exchange: KeysExchange<RoutedClient>,
    status: number,
    headers: BufferedResponse['headers'],
    chunks: Chunks,
  ): void {
    const { largeWrites, slicer, limits } = this.#context
    const options = { status, headers, slicer, stallMsMax: limits.stallMsMax, mayStartNow: true }
    exchange.client.stream((response) => {
      largeWrites.release(response)
      sendChunks(response, chunks, options, () => {})
    })
    this.#recordMetrics(exchange, status)
  }

  #finish(exchange: KeysExchange, response: BufferedResponse): void {
    // Requests that go through fastify have already been counted.
    if ('decline' in exchange.client) this.#context.clients.recordRequest(exchange.client.socket)
    exchange.client.reply(response)
    this.#recordMetrics(exchange, response.status)
  }

  #recordMetrics({ method, startMs }: KeysExchange, status: number): void {
    if (status < 400) this.#context.meter.recordSuccess(method, performance.now() - startMs)
    else this.#context.meter.recordFailure(method, status)
  }
}
