/**
 * The part of Consul's HTTP API that discovery clients read.
 *
 * Owns: the paths, errors as plain sentences, and what is said of the rest of Consul. Leaves to others: each answer.
 */
import type { ServerResponse } from 'node:http'
import type { FastifyInstance } from 'fastify'
import type { Cors, HeaderPairs } from '../access/cors.ts'
import type { Slices } from '../keys/slices.ts'
import type { HttpLimits } from '../limits.ts'
import { hasBody } from '../request/has-body.ts'
import { failRequest } from '../response/internal-errors.ts'
import { send, sendEarly } from '../response/send.ts'
import { route } from '../routing/route.ts'
import { answerListing, type QueryParts } from './blocking-query.ts'
import { CLUSTER_ANSWERS } from './cluster.ts'
import { jsonText, LISTINGS } from './listings.ts'
import { ConsulRefusal, readQuery } from './query.ts'
import { SharedBodies } from './shared-bodies.ts'

export type ConsulSources = Pick<QueryParts, 'catalog' | 'datacenter' | 'waiters'>

export interface ConsulRoutesOptions extends Omit<QueryParts, 'bodies'> {
  readonly cors: Cors
  readonly slices: Slices
  readonly limits: HttpLimits
  readonly version: string
}

const TEXT: HeaderPairs = ['Content-Type', 'text/plain; charset=utf-8', 'X-Content-Type-Options', 'nosniff']

const REGISTER = 'use "muster register" and "muster drain"'
const READ = 'read /v1/health/service/NAME instead'
/**
 * What to use instead, by the beginning of the path. The status is 501, since clients take 404 for a key that is not there. The npm package
 * shows a sentence only if it has fewer than 80 characters.
 */
const INSTEAD: Readonly<Record<string, string>> = {
  kv: 'keep keys at /v2/keys',
  txn: 'send transactions to /muster/v1/txn',
  session: 'use "muster lock", or keys with a TTL',
  acl: 'use "muster user" and "muster role"',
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

/** Registers the routes. */
export async function consulRoutes(app: FastifyInstance, options: ConsulRoutesOptions): Promise<void> {
  const parts = { ...options, bodies: new SharedBodies(options.slices, options.limits) }
  const add = (path: string, allow: string, serve: (call: ConsulCall) => Promise<void>): void => {
    route(app, path, allow, options.cors, (response, cors, request) => {
      const fail = (error: unknown): void => refuse(response, cors, error)
      const { '*': rest = '' } = request.params as { readonly '*'?: string }
      const params = new URL(request.url, 'http://member').searchParams
      serve({ response, cors, fail, rest, params }).catch(fail)
    })
  }
  for (const [path, listingOf] of Object.entries(LISTINGS)) {
    add(path, 'GET', async ({ rest, params, ...receiver }) => {
      const listing = listingOf(rest)
      const query = readQuery(params, listing.filters, options.datacenter)
      return answerListing(parts, { path: path + rest, listing, query }, receiver)
    })
  }
  for (const [path, answerOf] of Object.entries(CLUSTER_ANSWERS)) {
    add(path, 'GET', async ({ response, cors, params }) => {
      const text = jsonText(answerOf(options), readQuery(params, [], options.datacenter))
      send(response, 200, cors, ['Content-Type', 'application/json'], `${text}\n`)
    })
  }
  for (const [start, instead] of Object.entries(INSTEAD)) {
    add(`/v1/${start}*`, '*', async () => {
      throw new ConsulRefusal(501, `This is muster, not Consul: ${instead}`)
    })
  }
}

interface ConsulCall {
  readonly response: ServerResponse
  readonly cors: HeaderPairs
  fail(error: unknown): void
  /** What the star of the path stands for. */
  readonly rest: string
  readonly params: URLSearchParams
}

function refuse(response: ServerResponse, cors: HeaderPairs, error: unknown): void {
  if (!(error instanceof ConsulRefusal)) return failRequest(response, error)
  const reply = hasBody(response.req) ? sendEarly : send
  reply(response, error.status, cors, TEXT, `${error.message}.\n`)
}
