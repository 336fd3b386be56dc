/**
 * What muster adds to the keys: transactions, renewals, a stream of events, the history with its authors, and taking a change back.
 *
 * Owns: their paths. Leaves to others: each of them.
 */

import type { FastifyInstance, FastifyReply } from 'fastify'
import { asKeyError, Refused } from '../keys/refused.ts'
import type { RouteContext } from '../routing/context.ts'
import { rewordRejections } from '../routing/errors.ts'
import { Call } from './call.ts'
import type { EventStreams } from './event-streams.ts'
import { serveHistory } from './history.ts'
import { Past } from './past.ts'
import { serveRenewal } from './renew.ts'
import { serveRevert } from './revert.ts'
import type { EventsQuery, HistoryQuery, RenewBody, RevertBody, TransactionBody } from './schemas.ts'
import { EVENTS, HISTORY, RENEW, REVERT, TRANSACTION } from './schemas.ts'
import { serveTransaction } from './transaction.ts'

export async function changeRoutes(
  app: FastifyInstance,
  context: RouteContext & { readonly streams: EventStreams },
): Promise<void> {
  const searches = context.share('historyReadsMax')
  const reads = { access: 'reader', bodyBytesMax: 0 } as const
  // A body is JSON whatever its type says, so that `curl -d` will do: `access/csrf.ts` has kept pages of other sites out.
  const writes = { access: 'writer', bodyBytesMax: context.limits.bodyBytesMax } as const
  rewordRejections(app, asKeyError)
  /** Each route demands its rights before it changes anything. So after a denial it can begin again, with the latest roles. */
  const judged = async (reply: FastifyReply, serve: (call: Call, isCaughtUp: boolean) => unknown): Promise<void> => {
    try {
      await serve(new Call(context, reply), false)
    } catch (error) {
      if (!(error instanceof Refused) || error.status !== 401) throw error
      await context.guard.admitAfterCatchUp(reply.request)
      await serve(new Call(context, reply), true)
    }
  }

  app.post<{ Body: TransactionBody }>('/muster/v1/txn', { schema: TRANSACTION, config: writes }, ({ body }, reply) =>
    judged(reply, (call) => serveTransaction(call, body)),
  )
  app.post<{ Body: RenewBody }>('/muster/v1/renew', { schema: RENEW, config: writes }, ({ body }, reply) =>
    judged(reply, (call, isCaughtUp) => serveRenewal(call, body, isCaughtUp)),
  )
  app.get<{ Querystring: EventsQuery }>('/muster/v1/events', { schema: EVENTS, config: reads }, ({ query }, reply) =>
    judged(reply, (call) => context.streams.serve(call, query)),
  )
  app.get<{ Querystring: HistoryQuery }>('/muster/v1/history', { schema: HISTORY, config: reads }, ({ query }, reply) =>
    judged(reply, (call) => serveHistory(call, query, new Past(context.member, searches, call.permit))),
  )
  app.post<{ Body: RevertBody }>('/muster/v1/revert', { schema: REVERT, config: writes }, ({ body }, reply) =>
    judged(reply, (call) => serveRevert(call, body, new Past(context.member, searches, call.permit))),
  )
}
