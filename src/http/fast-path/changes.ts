/**
 * Serves TTL renewals and event streams on the fast path, which bypasses `node:http` and fastify. They are the only requests that a fleet
 * of agents sends.
 *
 * A malformed or forbidden request is declined, and its fastify route then reports the error.
 */
import type { Permit } from '../access/permit.ts'
import { ClusterCall } from '../changes/call.ts'
import type { EventStreams } from '../changes/event-streams.ts'
import { serveRenewal } from '../changes/renew.ts'
import { EVENTS, type EventsQuery, RENEW, type RenewBody } from '../changes/schemas.ts'
import type { FastPathClient } from '../keys/client.ts'
import { KeyApiError } from '../keys/key-api-error.ts'
import { type BufferedResponse, errorHeaders, successHeaders } from '../keys/responses.ts'
import { parseBoundedJson } from '../request/bounded-json.ts'
import type { RouteContext } from '../routing/context.ts'
import { Rejection } from '../routing/errors.ts'
import { parseQuery, validatorOf } from '../routing/validation.ts'

const checkRenewal = validatorOf(RENEW.body, false)
const checkEvents = validatorOf(EVENTS.querystring, true)

export class FastPathCall extends ClusterCall {
  readonly #client: FastPathClient

  constructor(context: RouteContext, permit: Permit, client: FastPathClient) {
    super(context, permit)
    this.#client = client
  }

  async serveRenewal(text: string): Promise<void> {
    try {
      const body = parseBoundedJson(text)
      if (checkRenewal(body) === true) await serveRenewal(this, body as RenewBody, false)
      else this.#client.decline()
    } catch (error) {
      this.#handleError(error)
    }
  }

  serveEvents(streams: EventStreams, text: string): void {
    const query: unknown = parseQuery(text)
    if (checkEvents(query) !== true) return this.#client.decline()
    try {
      streams.start(this.permit, query as EventsQuery, (headers) => this.#client.open(headers))
      this.context.clients.recordRequest(this.#client.socket)
    } catch (error) {
      this.#handleError(error)
    }
  }

  respondBuffered(index: number, chunks: Generator<'', string, void>): void {
    const step = (): boolean => {
      const { done = false, value: body } = chunks.next()
      if (done) this.#send({ status: 200, headers: successHeaders(this.member, index), body })
      return done || this.#client.socket.destroyed
    }
    if (!step()) this.context.slicer.add(step)
  }

  #handleError(error: unknown): void {
    if (error instanceof Rejection || (error instanceof KeyApiError && error.status === 401)) this.#client.decline()
    else if (error instanceof KeyApiError)
      this.#send({ status: error.status, headers: errorHeaders(this.member, error.index), body: error.body })
    else this.#client.fail(error)
  }

  #send(response: BufferedResponse): void {
    this.context.clients.recordRequest(this.#client.socket)
    this.#client.reply(response)
  }
}
