/**
 * The part of Consul's HTTP API that reads services and keys.
 *
 * Owns: the paths, errors as plain sentences, and what is said of the rest of Consul. Leaves to others: each answer.
 */

import type { FastifyInstance, FastifyRequest } from 'fastify'
import { UNCONFIRMED_PAIRS } from '../access/denial.ts'
import { UNCONFIRMED_TEXT } from '../keys/reply.ts'
import { JSON_TYPE, TEXT_PAIRS } from '../response/send.ts'
import type { RouteContext } from '../routing/context.ts'
import { FOR_ANYONE, queryOf, wildcardOf } from '../routing/declarations.ts'
import { AccessUnconfirmed, HttpError, Rejection } from '../routing/errors.ts'
import { replyNotFound, replyWithError } from '../routing/reply.ts'
import { answerQuery, type QueryParts } from './blocking-query.ts'
import { CLUSTER_ANSWERS } from './cluster.ts'
import { KV_FILTERS, keysSubject } from './kv.ts'
import { jsonText, LISTINGS } from './listings.ts'
import type { ConsulSources } from './ports.ts'
import type { ConsulQuery, Filter } from './query.ts'
import { readQuery } from './query.ts'
import { tokenAsLogin } from './reader.ts'
import { ServiceSubjects } from './services.ts'
import { SharedBodies } from './shared-bodies.ts'

type ConsulContext = RouteContext & ConsulSources & Pick<QueryParts, 'waiters'>

const FOR_READERS = { config: { access: 'reader', bodyBytesMax: 0 } } as const

const REGISTER = 'use "muster register" and "muster drain"'
const READ = 'read /v1/health/service/NAME instead'
/**
 * What to use instead, by the beginning of the path. The status is 501, since clients take 404 for a key that is not there. The npm package
 * shows a sentence only if it has fewer than 80 characters.
 */
const INSTEAD: Readonly<Record<string, string>> = {
  'kv/': 'write keys with "muster set" or at /v2/keys',
  kv: 'read keys below /v1/kv/, with the slash',
  txn: 'send transactions to /muster/v1/txn',
  session: 'use "muster lock", or keys with a TTL',
  acl: 'use "muster token" and "muster access"',
  snapshot: 'use "muster snapshot save"',
  operator: 'use "muster member" and "muster status"',
  event: 'watch a key at /v2/keys',
  'agent/service/': REGISTER,
  'agent/check/': REGISTER,
  'agent/maintenance': REGISTER,
  'catalog/register': REGISTER,
  'catalog/deregister': REGISTER,
  ...Object.fromEntries(['agent/', 'catalog/', 'health/', 'connect/', 'coordinate/', 'query'].map((at) => [at, READ])),
}

const LOGIN_ERRORS: Readonly<Record<string, { readonly status: number; readonly message: string }>> = {
  unauthorized: { status: 403, message: 'Permission denied: give a valid token, or USER:PASSWORD as the token' },
  passwordsWaitingMax: { status: 429, message: 'too many logins are queued: retry later' },
}

const UNCONFIRMED = { status: 500, pairs: [...TEXT_PAIRS, ...UNCONFIRMED_PAIRS], body: `${UNCONFIRMED_TEXT}.\n` }

/** Register it with the prefix `/v1`. */
export async function consulRoutes(app: FastifyInstance, context: ConsulContext): Promise<void> {
  const parts = { ...context, bodies: new SharedBodies(context, () => context.catalog.onIncomplete('consul')) }
  const services = new ServiceSubjects(context)
  const read = (request: FastifyRequest, filters: readonly Filter[]): ConsulQuery =>
    readQuery(new URLSearchParams(queryOf(request)), filters, context.datacenter)

  app.addHook('onRequest', tokenAsLogin)
  app.setErrorHandler((error, _request, reply) => {
    if (error instanceof AccessUnconfirmed) return replyWithError(reply, UNCONFIRMED)
    if (!(error instanceof HttpError)) throw error
    const { status, message } = (error instanceof Rejection && LOGIN_ERRORS[error.reason]) || error
    replyWithError(reply, { status, pairs: TEXT_PAIRS, body: `${message}.\n` })
  })
  app.setNotFoundHandler(({ url }, reply) => {
    const [, instead] = Object.entries(INSTEAD).find(([start]) => url.startsWith(`/v1/${start}`)) ?? []
    if (instead !== undefined) throw new HttpError(501, `This is muster, not Consul: ${instead}`)
    replyNotFound(reply)
  })
  for (const [path, listingOf] of Object.entries(LISTINGS)) {
    app.get(path, FOR_READERS, (request, reply) => {
      const rest = wildcardOf(request) ?? ''
      const listing = listingOf(rest)
      const query = read(request, listing.filters)
      return answerQuery(parts, services.subjectOf(path + rest, listing, query), query, reply)
    })
  }
  app.get('/kv/*', { config: { ...FOR_READERS.config, passesOtherMethods: true } }, (request, reply) => {
    const params = new URLSearchParams(queryOf(request))
    const query = readQuery(params, KV_FILTERS, context.datacenter)
    return answerQuery(parts, keysSubject(context, wildcardOf(request) ?? '', params, query), query, reply)
  })
  for (const [path, answerOf] of Object.entries(CLUSTER_ANSWERS)) {
    app.get(path, FOR_ANYONE, (request, reply) => {
      reply.type(JSON_TYPE).send(`${jsonText(answerOf(context), read(request, []))}\n`)
    })
  }
}
