/** Takes plain requests to the code behind their routes. One that needs the hooks of its route is declined, and goes there. */

import type { EventStreams } from '../changes/event-streams.ts'
import type { KeysHandler } from '../keys/handler.ts'
import type { RouteContext } from '../routing/context.ts'
import { PlainCall } from './changes.ts'
import type { PlainHandler } from './connection.ts'

export function plainHandler(keys: KeysHandler, streams: EventStreams, context: RouteContext): PlainHandler {
  const { guard, limits } = context
  return (request, client) => {
    const caller = guard.identifyAtOnce({ socket: client.socket, authorization: request.authorization })
    if (caller === undefined || request.body.length > limits.bodyBytesMax) client.decline()
    else if (request.kind === 'keys') keys.handle(request, guard.permit(caller), client)
    else if (request.kind === 'events')
      new PlainCall(context, guard.permit(caller), client).serveEvents(streams, request.query)
    else if (caller.rejection('writer') !== undefined) client.decline()
    else void new PlainCall(context, guard.permit(caller), client).serveRenewal(request.body)
  }
}
