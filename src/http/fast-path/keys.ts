/** Takes plain requests to the handler of `/v2/keys`. One that needs the hooks of its route is declined, and goes there. */

import type { KeysHandler } from '../keys/handler.ts'
import type { RouteContext } from '../routing/context.ts'
import type { PlainHandler } from './connections.ts'

export function plainHandler(keys: KeysHandler, { guard, limits }: RouteContext): PlainHandler {
  return (request, client) => {
    const caller = guard.identifyAtOnce(client.socket, request.authorization)
    if (caller === undefined || request.body.length > limits.bodyBytesMax) client.decline()
    else keys.handle(request, caller, client)
  }
}
