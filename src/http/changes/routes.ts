/**
 * Registers muster's extensions to the key API: transactions, renewals, event streams, history and revert.
 */

import type { FastifyInstance, FastifyReply } from 'fastify'
import { asKeyError, KeyApiError } from '../keys/key-api-error.ts'
import type { RouteContext } from '../routing/context.ts'
import { translateRejections } from '../routing/errors.ts'
import { RouteCall } from './call.ts'
import type { EventStreams } from './event-streams.ts'
import { serveHistory } from './history.ts'
import { HistorySearcher } from './history-searcher.ts'
import { serveRenewal } from './renew.ts'
import { serveRevert } from './revert.ts'
import type { EventsQuery, HistoryQuerystring, RenewBody, RevertBody, TransactionBody } from './schemas.ts'
import { EVENTS, HISTORY, RENEW, REVERT, TRANSACTION } from './schemas.ts'
import { serveTransaction } from './transaction.ts'

export async function changeRoutes(
  app: FastifyInstance,
  context: RouteContext & { readonly streams: EventStreams },
): Promise<void> {
  const searchLimit = context.createLimit('historyReadsMax')
  const readConfig = { access: 'reader', bodyBytesMax: 0 } as const
  // A body is parsed as JSON whatever its content type, so that `curl -d` works. `access/csrf.ts` has already rejected cross-site requests.
  const writeConfig = { access: 'writer', bodyBytesMax: context.limits.bodyBytesMax } as const
  translateRejections(app, asKeyError)
  /** Each route checks permissions before it changes anything. So after a denial it can safely be retried with the latest roles. */
  const withAuthRetry = async (
    reply: FastifyReply,
    serve: (call: RouteCall, isCaughtUp: boolean) => unknown,
  ): Promise<void> => {
    try {
      await serve(new RouteCall(context, reply), false)
    } catch (error) {
      if (!(error instanceof KeyApiError) || error.status !== 401) throw error
      await context.guard.admitAfterCatchUp(reply.request)
      await serve(new RouteCall(context, reply), true)
    }
  }

  app.post<{ Body: TransactionBody }>(
    '/muster/v1/txn',
    { schema: TRANSACTION, config: writeConfig },
    ({ body }, reply) => withAuthRetry(reply, (call) => serveTransaction(call, body)),
  )
  app.post<{ Body: RenewBody }>('/muster/v1/renew', { schema: RENEW, config: writeConfig }, ({ body }, reply) =>
    withAuthRetry(reply, (call, isCaughtUp) => serveRenewal(call, body, isCaughtUp)),
  )
  app.get<{ Querystring: EventsQuery }>(
    '/muster/v1/events',
    { schema: EVENTS, config: readConfig },
    ({ query }, reply) => withAuthRetry(reply, (call) => context.streams.serve(call, query)),
  )
  app.get<{ Querystring: HistoryQuerystring }>(
    '/muster/v1/history',
    { schema: HISTORY, config: readConfig },
    ({ query }, reply) =>
      withAuthRetry(reply, (call) =>
        serveHistory(call, query, new HistorySearcher(context.member, searchLimit, call.permit)),
      ),
  )
  app.post<{ Body: RevertBody }>('/muster/v1/revert', { schema: REVERT, config: writeConfig }, ({ body }, reply) =>
    withAuthRetry(reply, (call) =>
      serveRevert(call, body, new HistorySearcher(context.member, searchLimit, call.permit)),
    ),
  )
}
