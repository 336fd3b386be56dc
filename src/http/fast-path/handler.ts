/**
 * Dispatches fast-path requests to the same handlers that their routes use. A request that needs its route's hooks is declined, and goes
 * through fastify instead.
 */

import type { EventStreams } from '../changes/event-streams.ts'
import type { KeysHandler } from '../keys/handler.ts'
import type { RouteContext } from '../routing/context.ts'
import { FastPathCall } from './changes.ts'
import type { FastPathHandler } from './connection.ts'

export function createFastPathHandler(
  keys: KeysHandler,
  streams: EventStreams,
  context: RouteContext,
): FastPathHandler {
  const { guard, limits } = context
  return (request, client) => {
    const caller = guard.identifySync({ socket: client.socket, authorization: request.authorization })
    if (caller === undefined || request.body.length > limits.bodyBytesMax) client.decline()
    else if (request.kind === 'keys') keys.handle(request, guard.createPermit(caller), client)
    else if (request.kind === 'events')
      new FastPathCall(context, guard.createPermit(caller), client).serveEvents(streams, request.query)
    else if (caller.rejectionFor('writer') !== undefined) client.decline()
    else void new FastPathCall(context, guard.createPermit(caller), client).serveRenewal(request.body)
  }
}
