/** Renewals and streams of events, which are all that a fleet asks for. A malformed or forbidden one is declined, and its route says why. */
import type { Permit } from '../access/permit.ts'
import { ClusterCall } from '../changes/call.ts'
import type { EventStreams } from '../changes/event-streams.ts'
import { serveRenewal } from '../changes/renew.ts'
import { EVENTS, type EventsQuery, RENEW, type RenewBody } from '../changes/schemas.ts'
import type { PlainClient } from '../keys/client.ts'
import { Refused } from '../keys/refused.ts'
import { type Answer, errorPairs, successPairs } from '../keys/reply.ts'
import { parseBoundedJson } from '../request/bounded-json.ts'
import type { RouteContext } from '../routing/context.ts'
import { Rejection } from '../routing/errors.ts'
import { parseQuery, validatorOf } from '../routing/validation.ts'

const checkRenewal = validatorOf(RENEW.body, false)
const checkEvents = validatorOf(EVENTS.querystring, true)

export class PlainCall extends ClusterCall {
  readonly #client: PlainClient

  constructor(context: RouteContext, permit: Permit, client: PlainClient) {
    super(context, permit)
    this.#client = client
  }

  async serveRenewal(text: string): Promise<void> {
    try {
      const body = parseBoundedJson(text)
      if (checkRenewal(body) === true) await serveRenewal(this, body as RenewBody, false)
      else this.#client.decline()
    } catch (error) {
      this.#refuse(error)
    }
  }

  serveEvents(streams: EventStreams, text: string): void {
    const query: unknown = parseQuery(text)
    if (checkEvents(query) !== true) return this.#client.decline()
    try {
      streams.start(this.permit, query as EventsQuery, (pairs) => this.#client.open(pairs))
      this.context.clients.asked(this.#client.socket)
    } catch (error) {
      this.#refuse(error)
    }
  }

  answerShort(index: number, making: Generator<'', string, void>): void {
    const step = (): boolean => {
      const { done = false, value: body } = making.next()
      if (done) this.#send({ status: 200, pairs: successPairs(this.member, index), body })
      return done || this.#client.socket.destroyed
    }
    if (!step()) this.context.slices.add(step)
  }

  #refuse(error: unknown): void {
    if (error instanceof Rejection || (error instanceof Refused && error.status === 401)) this.#client.decline()
    else if (error instanceof Refused)
      this.#send({ status: error.status, pairs: errorPairs(this.member, error.index), body: error.body })
    else this.#client.fail(error)
  }

  #send(answer: Answer): void {
    this.context.clients.asked(this.#client.socket)
    this.#client.answer(answer)
  }
}
