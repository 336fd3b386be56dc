/** A fastify instance without routes, which responds to errors, unknown paths and wrong methods as etcd does. */

import { METHODS } from 'node:http'
import Fastify, { type FastifyInstance } from 'fastify'
import { jsonString } from '../keys/json.ts'
import { HTTP_LIMITS } from '../limits.ts'
import { FORM } from '../request/media-type.ts'
import { JSON_TYPE } from '../response/send.ts'
import { HttpError } from './errors.ts'
import { failReply, replyNotAllowed, replyNotFound, replyWithError } from './reply.ts'
import { compileValidator, parseQuery } from './validation.ts'

declare module 'fastify' {
  interface FastifyContextConfig {
    /** If set, other methods on this path go to the plugin's not-found handler, instead of getting status 405. */
    readonly skipsMethodNotAllowed?: boolean
  }
}

/** The prefixes that etcd's v3 gateway has had. */
const V3 = /^\/v3(alpha|beta)?([/?]|$)/
const NO_V3 =
  "muster has no v3 API. It serves etcd's v2 API: use /v2/keys, a v2 client, or etcdctl with ETCDCTL_API=2.\n"

/** The instance never listens itself. `connections/listeners.ts` does, and passes requests in through `app.routing`. */
export function baseApp(): FastifyInstance {
  const app = Fastify({
    exposeHeadRoutes: false,
    // A member that is loading its data may block the event loop for a long time.
    pluginTimeout: 0,
    routerOptions: {
      maxParamLength: HTTP_LIMITS.headerBytesMax,
      querystringParser: parseQuery,
    },
    schemaController: {
      compilersFactory: { buildValidator: () => compileValidator, buildSerializer: () => () => serialize } as never,
    },
  })
  // Register every method, so that `app.all` covers them all. QUERY is overridden because fastify has special rules for its body.
  for (const method of METHODS) {
    if (method === 'QUERY' || !app.supportedMethods.includes(method))
      app.addHttpMethod(method, { overrideExisting: true })
  }
  app.removeAllContentTypeParsers()
  const methodsAt = trackMethods(app)
  app.addHook('onRequest', (request, reply, done) => {
    // With a serializer, fastify adds no charset to the content type. Some clients compare the whole header.
    reply.serializer(serialize)
    // fastify would reject a malformed content type with 415. Routes check it themselves, using `request.raw.headers`.
    const type = request.raw.headers['content-type']
    if (type !== undefined && type !== FORM && type !== JSON_TYPE) request.headers = { 'content-type': undefined }
    const allowed = request.is404 ? methodsAt(request.url) : undefined
    if (allowed === undefined) done()
    else replyNotAllowed(reply, allowed)
  })
  app.addHook('preSerialization', (_request, reply, payload, done) => {
    reply.type(JSON_TYPE)
    done(null, payload)
  })
  app.setNotFoundHandler(({ url }, reply) => replyNotFound(reply, V3.test(url) ? NO_V3 : ''))
  app.setErrorHandler((error, _request, reply) => {
    if (!(error instanceof HttpError)) return failReply(reply, error)
    // etcd does not send the cluster id to unauthorized clients.
    if (error.status === 401) reply.removeHeader('x-etcd-cluster-id')
    const code = error.code === undefined ? '' : `,"code":${jsonString(error.code)}`
    const body = `{"message":${jsonString(error.message)}${code}}`
    replyWithError(reply, { status: error.status, headers: ['Content-Type', JSON_TYPE], body })
  })
  return app
}

function serialize(payload: unknown): string {
  return typeof payload === 'string' ? payload : `${JSON.stringify(payload)}\n`
}

/**
 * Tracks each path's methods, because fastify has no support for status 405.
 * @returns A function that finds the methods of a path, in the order in which they were registered.
 */
function trackMethods(app: FastifyInstance): (url: string) => readonly string[] | undefined {
  const paths = new Map<string, { readonly pattern: RegExp; readonly methods: readonly string[] }>()
  app.addHook('onRoute', ({ url, method, config }) => {
    if (config?.skipsMethodNotAllowed === true) return
    const pattern = new RegExp(`^${url.replaceAll('.', '\\.').replace(/:\w+/g, '[^/?]+').replace('*', '.*')}(\\?|$)`)
    paths.set(url, { pattern, methods: (paths.get(url)?.methods ?? []).concat(method) })
  })
  return (url) => [...paths.values()].find(({ pattern }) => pattern.test(url))?.methods
}
