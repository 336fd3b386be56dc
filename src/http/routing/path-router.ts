/**
 * A fastify instance that routes by path alone.
 *
 * Owns: that a route registered with `get` receives requests of every method, and that fastify reads no body. Each route refuses methods
 * itself, in etcd's words. Registering all 34 methods for every path took the router 50 ms at each start.
 */
import { type IncomingMessage, METHODS, type Server } from 'node:http'
import Fastify, { type FastifyInstance } from 'fastify'
import type { Listener } from './request-listener.ts'

/** @param makeServer makes the server that fastify counts as its own, around its handler. */
export function pathRouter(makeServer: (handler: Listener) => Server): FastifyInstance {
  const methods = new WeakMap<IncomingMessage, string | undefined>()
  const app = Fastify({
    serverFactory: (handler) =>
      makeServer((request, response) => {
        methods.set(request, request.method)
        request.method = 'GET'
        handler(request, response)
        // For paths that the router cannot decode, fastify answers without the hook below.
        request.method = methods.get(request)
      }),
    logger: false,
    exposeHeadRoutes: false,
    // etcd knows no other spelling of a path.
    routerOptions: { ignoreTrailingSlash: false, ignoreDuplicateSlashes: false },
  })
  app.addHook('onRequest', ({ raw }, _reply, done) => {
    raw.method = methods.get(raw)
    done()
  })
  // fastify would refuse a body that it cannot parse, or a method that it does not know, before a route is asked.
  for (const method of METHODS) {
    if (method !== 'CONNECT') app.addHttpMethod(method, { hasBody: false, overrideExisting: true })
  }
  return app
}
