/**
 * What muster adds to the keys: transactions, a stream of events, the history with its authors, and taking a change back.
 *
 * Owns: the four paths. Leaves to others: each of them.
 */
import type { FastifyInstance } from 'fastify'
import type { Cors } from '../access/cors.ts'
import { route } from '../routing/route.ts'
import { Call, type CallParts } from './call.ts'
import type { EventStreams } from './event-streams.ts'
import { serveHistory } from './history.ts'
import { Past } from './past.ts'
import { serveRevert } from './revert.ts'
import { serveTransaction } from './transaction.ts'

/** Bounds and streams that count together with those of `/v2/keys`. */
export interface SharedParts extends Pick<CallParts, 'inFlight' | 'budget' | 'large'> {
  readonly streams: EventStreams
}

export interface ChangeRoutesOptions extends CallParts, SharedParts {
  readonly cors: Cors
}

/** Registers the routes. */
export async function changeRoutes(app: FastifyInstance, options: ChangeRoutesOptions): Promise<void> {
  const past = new Past(options.member, options.limits.historyReadsMax)
  const add = (name: string, method: string, serve: (call: Call) => Promise<void>): void => {
    route(app, `/muster/v1/${name}`, method, options.cors, (response, cors) => {
      new Call(options, response, cors).run(serve)
    })
  }
  add('txn', 'POST', serveTransaction)
  add('events', 'GET', (call) => options.streams.serve(call))
  add('history', 'GET', (call) => serveHistory(call, past))
  add('revert', 'POST', (call) => serveRevert(call, past))
}
