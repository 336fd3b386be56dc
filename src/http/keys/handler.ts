/**
 * Carries out a request to `/v2/keys`, whether it came through its route or through the fast path.
 *
 * Errors come in etcd's order: the parameters, the login, the store. This is the hot path, so only a denial makes a promise.
 */

import { ERRORS } from '../../api.ts'
import type { KeyAccessRequest } from '../../auth/access.ts'
import type { CommandFailure } from '../../store/commands/outcome.ts'
import type { Node } from '../../store/tree/node.ts'
import { cleanPath } from '../../store/tree/path.ts'
import type { Denial, Permit } from '../access/permit.ts'
import type { SharedLimit } from '../clients/shared-limit.ts'
import type { Refusal, WriteAnswer } from '../ports.ts'
import type { RouteContext } from '../routing/context.ts'
import type { PlainClient, RoutedClient } from './client.ts'
import { isShort, renderErrorInPieces, renderEvent, renderEventInPieces, renderFileInPieces } from './json.ts'
import { exceededKeyLimit, withinValueLimit } from './key-limits.ts'
import { isSmallListing, sendListing } from './listing.ts'
import type { KeysMethod, ReadRequest, WatchKeyRequest, WriteRequest } from './parse.ts'
import { parseKeysRequest } from './parse.ts'
import type { Pieces } from './pieces.ts'
import { sendPieces } from './pieces.ts'
import type { Answer, OpenAnswer } from './reply.ts'
import {
  deniedAnswer,
  errorAnswer,
  errorPairs,
  eventAnswer,
  fileAnswer,
  overloadAnswer,
  refusedAnswer,
  successPairs,
} from './reply.ts'
import { TinyListings, tinyNodes } from './tiny-listings.ts'
import { Watches } from './watch.ts'

export interface KeysInput {
  readonly method: KeysMethod
  /** What follows `/v2/keys`, decoded and clean: empty, or begins with `/`; one trailing slash may be there. */
  readonly path: string
  /** Raw, without `?`. */
  readonly query: string
  /** A form as Latin-1 text; empty where there is none. */
  readonly body: string
}

interface Exchange<C = RoutedClient | PlainClient> {
  readonly client: C
  readonly permit: Permit
  /** As the metrics name it. */
  readonly method: string
  readonly startMs: number
}

type ValidRequest = ReadRequest | WriteRequest | WatchKeyRequest

export class KeysHandler {
  readonly watches: Watches
  readonly #context: RouteContext
  readonly #listings: SharedLimit
  readonly #tiny: TinyListings

  constructor(context: RouteContext) {
    this.#context = context
    this.watches = new Watches(context.member, context.limits, context.share('watchersMax'))
    this.#listings = context.share('listingsMax')
    this.#tiny = new TinyListings(context.limits.keptBytesMax)
  }

  handle({ method, path, query, body }: KeysInput, permit: Permit, client: RoutedClient | PlainClient): void {
    const { member, limits } = this.#context
    const exchange = { client, permit, method, startMs: performance.now() }
    const request =
      exceededKeyLimit(method, path, limits) ??
      withinValueLimit(parseKeysRequest(method, path === '' ? '/' : cleanPath(path), query, body, member), limits)
    if (request.kind === 'invalid') return this.#finish(exchange, errorAnswer(member, request.code, request.cause))
    const question = { key: path, write: method !== 'GET' && method !== 'HEAD', recursive: request.recursive }
    if (permit.require((caller) => caller.may(question))) this.#serve(exchange, request)
    // Only the route knows whether a user asks why.
    else if ('decline' in client && permit.caller.identity !== 'guest') client.decline()
    else this.#reconsider(exchange, request, question).catch((error) => client.fail(error))
  }

  #serve(exchange: Exchange, request: ValidRequest): void {
    const { client, permit, startMs } = exchange
    if (request.kind === 'watch') this.#watch(exchange, request)
    else if ('decline' in client && this.#willStream(request)) client.decline()
    else if (request.kind === 'write') this.#write(exchange, request)
    else if (request.quorum) this.#readWithQuorum({ client, permit, method: 'QGET', startMs }, request)
    else this.#read(exchange, request)
  }

  async #reconsider(exchange: Exchange, request: ValidRequest, question: KeyAccessRequest): Promise<void> {
    const { guard, member } = this.#context
    const permit = guard.permit(await guard.reconsider(exchange.permit.caller))
    if (!permit.require((caller) => caller.may(question)))
      this.#finish(exchange, deniedAnswer(member, permit.caller, question))
    else if (!exchange.client.socket.destroyed) this.#serve({ ...exchange, permit }, request)
  }

  /** Long values go in pieces, also where an answer shows what was there before. */
  #willStream(request: ReadRequest | WriteRequest): boolean {
    // Without quorum, `#read` can decline just as early. That saves a second lookup.
    if (request.kind === 'read' && !request.quorum) return false
    const found = this.#context.member.store.tree.get(request.kind === 'read' ? request.path : request.command.path)
    if ('ok' in found) return false
    return found.dir ? request.kind === 'read' && !tinyNodes(found, request.recursive) : !isShort(found.value)
  }

  #watch({ client, permit }: Exchange, request: WatchKeyRequest): void {
    const { meter, clients, guard, closing } = this.#context
    if ('decline' in client && (request.stream || closing.aborted)) return client.decline(true)
    meter.watches.inc()
    const track = (open: OpenAnswer): (() => boolean) => guard.streams.track(open, permit)
    if ('decline' in client) {
      clients.asked(client.socket)
      return this.watches.poll(client, request, track)
    }
    client.stream((response) => {
      // One whose login was checked while the server began to close comes too late to be told to end.
      if (closing.aborted) response.destroy()
      else this.watches.start(response, request, track(response))
    })
  }

  /** @param hasTurn Whether this is its slice, in which a large listing may begin. */
  #read(exchange: Exchange, request: ReadRequest, hasTurn = false): void {
    const { member } = this.#context
    const { store } = member
    const { client } = exchange
    const found = store.tree.get(request.path)
    if ('ok' in found) {
      store.countGet(false)
      return this.#finish(exchange, refusedAnswer(member, found))
    }
    const whole = found.dir ? this.#tinyAnswer(found, request) : fileAnswer(member, found)
    if (whole !== undefined) this.#finish(exchange, whole)
    else if ('decline' in client) return client.decline()
    else if (found.dir) return this.#list({ ...exchange, client }, request, found, hasTurn)
    else {
      const pieces = renderFileInPieces(found, member.clockNowMs())
      this.#sendLong({ ...exchange, client }, 200, successPairs(member, store.storeIndex), pieces)
    }
    store.countGet(true)
  }

  #tinyAnswer(directory: Node, request: ReadRequest): Answer | undefined {
    const { member } = this.#context
    const body = this.#tiny.textOf(directory, request, member.clockNowMs())
    return body === undefined ? undefined : { status: 200, pairs: successPairs(member, member.store.storeIndex), body }
  }

  #list(exchange: Exchange<RoutedClient>, request: ReadRequest, directory: Node, hasTurn: boolean): void {
    const { member, slices, limits } = this.#context
    const { recursive, sorted } = request
    if (!this.#listings.take(exchange.client.socket))
      return this.#finish(exchange, overloadAnswer(member, 'listingsMax'))
    if (!hasTurn && !isSmallListing(directory, recursive)) return slices.add(() => this.#readInTurn(exchange, request))
    member.store.countGet(true)
    const pairs = successPairs(member, member.store.storeIndex)
    const listing = { directory, recursive, sorted, clockMs: member.clockNowMs(), pairs }
    exchange.client.stream((response) => {
      sendListing(response, listing, slices, limits.stallMsMax, () => {
        this.#listings.give(exchange.client.socket)
        if (!response.destroyed) this.#count(exchange, 200)
      })
    })
  }

  #readInTurn(exchange: Exchange, request: ReadRequest): true {
    this.#listings.give(exchange.client.socket)
    exchange.permit.revalidate((denial) => {
      try {
        if (denial !== undefined) this.#finish(exchange, refusedAnswer(this.#context.member, denial))
        else if (!exchange.client.socket.destroyed) this.#read(exchange, request, true)
      } catch (error) {
        exchange.client.fail(error)
      }
    })
    return true
  }

  #readWithQuorum(exchange: Exchange, request: ReadRequest): void {
    const { member } = this.#context
    this.#inFlight<Refusal | Denial | undefined>(
      exchange,
      (done) => exchange.permit.quorumRead(done),
      (refusal) =>
        refusal === undefined ? this.#read(exchange, request) : this.#finish(exchange, refusedAnswer(member, refusal)),
    )
  }

  #write(exchange: Exchange, { command, noValueOnSuccess }: WriteRequest): void {
    this.#inFlight<WriteAnswer | Denial>(
      exchange,
      (done) => exchange.permit.write(command, done),
      (outcome) => this.#answerWrite(exchange, outcome, noValueOnSuccess),
    )
  }

  #answerWrite(exchange: Exchange, outcome: WriteAnswer | Denial, hasNoValue: boolean): void {
    const { member, meter } = this.#context
    const { client } = exchange
    if (!outcome.ok) {
      if ('condition' in outcome) meter.failedProposals.inc()
      const isLong = 'cause' in outcome && !isShort(outcome.cause)
      if (isLong && 'stream' in client) return this.#sendLongFailure({ ...exchange, client }, outcome)
      return this.#finish(exchange, refusedAnswer(member, outcome))
    }
    const { event } = outcome
    const status = event.created ? 201 : 200
    const whole = eventAnswer(member, event, hasNoValue)
    if (whole !== undefined) this.#finish(exchange, whole)
    else if ('stream' in client)
      this.#sendLong({ ...exchange, client }, status, successPairs(member, event.index), renderEventInPieces(event))
    // Somebody has made the old value a long one since this write was taken. It is too late to decline.
    else this.#finish(exchange, { status, pairs: successPairs(member, event.index), body: renderEvent(event) })
  }

  /** Holds a place among the requests that wait for the cluster. */
  #inFlight<T>(exchange: Exchange, begin: (done: (result: T) => void) => void, then: (result: T) => void): void {
    const { inFlight, member } = this.#context
    if (!inFlight.take(exchange.client.socket)) return this.#finish(exchange, overloadAnswer(member, 'inFlightMax'))
    try {
      begin((result) => {
        inFlight.give(exchange.client.socket)
        try {
          then(result)
        } catch (error) {
          exchange.client.fail(error)
          this.#count(exchange, 500)
        }
      })
    } catch (error) {
      // The member has not taken it, so no result will come.
      inFlight.give(exchange.client.socket)
      throw error
    }
  }

  #sendLongFailure(exchange: Exchange<RoutedClient>, { code, cause, storeIndex }: CommandFailure): void {
    const { status, message } = ERRORS[code]
    const pairs = errorPairs(this.#context.member, storeIndex)
    this.#sendLong(exchange, status, pairs, renderErrorInPieces(code, message, cause, storeIndex))
  }

  #sendLong(exchange: Exchange<RoutedClient>, status: number, pairs: Answer['pairs'], pieces: Pieces): void {
    const { large, slices, limits } = this.#context
    const options = { status, pairs, slices, stallMsMax: limits.stallMsMax, isSmall: true }
    exchange.client.stream((response) => {
      large.decided(response)
      sendPieces(response, pieces, options, () => {})
    })
    this.#count(exchange, status)
  }

  #finish(exchange: Exchange, answer: Answer): void {
    // Other requests are counted on their way to a route.
    if ('decline' in exchange.client) this.#context.clients.asked(exchange.client.socket)
    exchange.client.answer(answer)
    this.#count(exchange, answer.status)
  }

  #count({ method, startMs }: Exchange, status: number): void {
    if (status < 400) this.#context.meter.succeeded(method, performance.now() - startMs)
    else this.#context.meter.failed(method, status)
  }
}
