/**
 * Registers the routes of Consul's HTTP API that read services and keys.
 *
 * Errors are plain text. Unsupported Consul endpoints respond with a hint about what to use instead.
 */

import type { FastifyInstance, FastifyReply, FastifyRequest } from 'fastify'
import { UNCONFIRMED_HEADERS } from '../access/denial.ts'
import { UNCONFIRMED_TEXT } from '../keys/responses.ts'
import { JSON_TYPE, TEXT_HEADERS } from '../response/send.ts'
import type { RouteContext } from '../routing/context.ts'
import { FOR_ANYONE, queryOf, wildcardOf } from '../routing/declarations.ts'
import { AccessUnconfirmed, HttpError, Rejection } from '../routing/errors.ts'
import { replyNotFound, replyWithError } from '../routing/reply.ts'
import { type QueryDependencies, serveQuery } from './blocking-query.ts'
import { CLUSTER_ENDPOINTS } from './cluster.ts'
import { KV_FILTERS, keysSubject } from './kv.ts'
import { jsonText, LISTINGS } from './listings.ts'
import type { ConsulSources } from './ports.ts'
import type { ConsulQuery, FilterParam } from './query.ts'
import { parseConsulQuery } from './query.ts'
import { attemptOf, REFUSAL_LIMITS } from './refusals.ts'
import { tokenToAuthorization } from './service-access.ts'
import { ServiceSubjects } from './services.ts'
import { SharedBodies } from './shared-bodies.ts'

type ConsulContext = RouteContext & ConsulSources & Pick<QueryDependencies, 'blockedQueries'>

const FOR_READERS = { config: { access: 'reader', bodyBytesMax: 0 } } as const

const PROXY_HINT = 'point the program at a local "musterd --proxy on"'
const REGISTER_HINT = 'use "muster register" and "muster drain"'
const READ_HINT = 'read /v1/health/service/NAME instead'
/**
 * Hints for unsupported endpoints, by path prefix. The first match counts. The status is 501, because clients treat 404 as a missing key,
 * and Spring Cloud Consul 5 ignores every 4xx. Consul's npm package shows a message only if it has fewer than 80 characters.
 */
const UNSUPPORTED_PATH_HINTS: Readonly<Record<string, string>> = {
  'kv/': 'write keys with "muster set" or at /v2/keys',
  kv: 'read keys below /v1/kv/, with the slash',
  txn: 'send transactions to /muster/v1/txn',
  session: 'use "muster lock", or keys with a TTL',
  acl: 'use "muster token" and "muster access"',
  snapshot: 'use "muster snapshot save"',
  operator: 'use "muster member" and "muster status"',
  event: 'watch a key at /v2/keys',
  // A proxy does not serve these three either.
  'agent/check/register': "put the check into the service's registration",
  'agent/check/deregister': 'register the service again without the check',
  'agent/maintenance': 'use "muster drain"',
  'agent/service/register': PROXY_HINT,
  'agent/service/deregister': PROXY_HINT,
  'agent/service/maintenance': PROXY_HINT,
  'agent/services': PROXY_HINT,
  'agent/check/': PROXY_HINT,
  'agent/checks': PROXY_HINT,
  'catalog/register': REGISTER_HINT,
  'catalog/deregister': REGISTER_HINT,
  ...Object.fromEntries(
    ['agent/', 'catalog/', 'health/', 'connect/', 'coordinate/', 'query'].map((at) => [at, READ_HINT]),
  ),
}

const LOGIN_ERRORS: Readonly<Record<string, { readonly status: number; readonly message: string }>> = {
  unauthorized: { status: 403, message: 'Permission denied: give a valid token, or USER:PASSWORD as the token' },
  passwordsWaitingMax: { status: 429, message: 'too many logins are queued: retry later' },
}

const UNCONFIRMED = { status: 500, headers: [...TEXT_HEADERS, ...UNCONFIRMED_HEADERS], body: `${UNCONFIRMED_TEXT}.\n` }

/** Register it with the prefix `/v1`. */
export async function consulRoutes(app: FastifyInstance, context: ConsulContext): Promise<void> {
  const deps = { ...context, bodies: new SharedBodies(context, () => context.catalog.onTruncated('consul')) }
  const services = new ServiceSubjects(context)
  const parseQuery = (request: FastifyRequest, filters: readonly FilterParam[]): ConsulQuery =>
    parseConsulQuery(new URLSearchParams(queryOf(request)), filters, context.datacenter)

  app.addHook('onRequest', tokenToAuthorization)
  app.setErrorHandler((error, _request, reply) => {
    if (error instanceof AccessUnconfirmed) return replyWithError(reply, UNCONFIRMED)
    if (!(error instanceof HttpError)) throw error
    const { status, message } = (error instanceof Rejection && LOGIN_ERRORS[error.reason]) || error
    replyWithError(reply, { status, headers: TEXT_HEADERS, body: `${message}.\n` })
  })
  app.setNotFoundHandler(({ url }, reply) => {
    const [, hint] = Object.entries(UNSUPPORTED_PATH_HINTS).find(([start]) => url.startsWith(`/v1/${start}`)) ?? []
    if (hint !== undefined) replyUnsupported(reply, hint)
    else replyNotFound(reply)
  })
  const refuseRegistration = (request: FastifyRequest, reply: FastifyReply): void => {
    context.refusals.record(attemptOf(request))
    replyUnsupported(reply, PROXY_HINT)
  }
  app.put('/agent/service/register', {
    // Neither a wrong token nor a long body may turn the 501 into a status that the client ignores.
    config: { access: 'anyone', bodyBytesMax: REFUSAL_LIMITS.bodyBytesMax, skipsMethodNotAllowed: true },
    errorHandler: (error, request, reply) => {
      if (!(error instanceof Rejection)) throw error
      refuseRegistration(request, reply)
    },
    handler: refuseRegistration,
  })
  for (const [path, listingOf] of Object.entries(LISTINGS)) {
    app.get(path, FOR_READERS, (request, reply) => {
      const rest = wildcardOf(request) ?? ''
      const listing = listingOf(rest)
      const query = parseQuery(request, listing.filters)
      return serveQuery(deps, services.subjectOf(path + rest, listing, query), query, reply)
    })
  }
  app.get('/kv/*', { config: { ...FOR_READERS.config, skipsMethodNotAllowed: true } }, (request, reply) => {
    const params = new URLSearchParams(queryOf(request))
    const query = parseConsulQuery(params, KV_FILTERS, context.datacenter)
    return serveQuery(deps, keysSubject(context, wildcardOf(request) ?? '', params, query), query, reply)
  })
  for (const [path, bodyOf] of Object.entries(CLUSTER_ENDPOINTS)) {
    app.get(path, FOR_ANYONE, (request, reply) => {
      reply.type(JSON_TYPE).send(`${jsonText(bodyOf(context), parseQuery(request, []))}\n`)
    })
  }
}

function replyUnsupported(reply: FastifyReply, hint: string): void {
  replyWithError(reply, { status: 501, headers: TEXT_HEADERS, body: `This is muster, not Consul: ${hint}.\n` })
}
