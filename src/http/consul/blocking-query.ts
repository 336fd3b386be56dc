/**
 * One request for a listing of the catalog, which may wait for a change.
 *
 * Owns: how fresh the answer is, when it is due, and its index. `X-Consul-Index` is a store index since which the answer has not changed.
 * Store indexes are the same on all members, so a client may take it to any of them.
 */

import type { Socket } from 'node:net'
import type { FastifyReply } from 'fastify'
import type { Guard } from '../access/guard.ts'
import type { SharedLimit } from '../clients/shared-limit.ts'
import { endWithClient } from '../connections/half-close.ts'
import type { MemberPort } from '../ports.ts'
import { HttpError } from '../routing/errors.ts'
import type { Listing } from './listings.ts'
import type { CatalogPort, ListedService } from './ports.ts'
import type { ConsulQuery } from './query.ts'
import { type Reader, readerOf } from './reader.ts'
import type { SharedBodies } from './shared-bodies.ts'
import type { Waiters } from './waiters.ts'

/** As in Consul, a wait is longer by up to this share, so that clients that began together do not come back together. */
const JITTER = 1 / 16

export interface QueryParts {
  readonly member: MemberPort
  readonly guard: Guard
  readonly catalog: CatalogPort
  readonly datacenter: string
  readonly waiters: Waiters
  readonly bodies: SharedBodies
  readonly inFlight: SharedLimit
}

/** @param path Of the request. @throws HttpError */
export async function answerListing(
  parts: QueryParts,
  { path, listing, query }: { readonly path: string; readonly listing: Listing; readonly query: ConsulQuery },
  reply: FastifyReply,
): Promise<void> {
  const { member, guard, catalog, datacenter } = parts
  const { raw: response, request } = reply
  const { name } = listing
  const { store } = member
  const judgedAt = store.auth.index
  let reader = readerOf(request.caller, catalog.directory)
  let isFresh = await catchUp(parts, query, request.socket)
  await catalog.current()

  const indexNow = (): number => {
    const own = name === undefined ? catalog.index : reader.mayRead(name) ? catalog.indexOf(name) : 1
    // Other rights make another answer.
    return Math.max(own, store.auth.index)
  }
  // The index of another cluster, or of this one before it was restored from a backup, would not be reached for a long time.
  const isForeign = isFresh && query.index > store.storeIndex
  const isDue = (): boolean => indexNow() > query.index || member.freshness.isStale
  if (indexNow() <= query.index && !isForeign) {
    endWithClient(response)
    await parts.waiters.wait(catalog, name, { response, ms: query.waitMs * (1 + JITTER * Math.random()), isDue })
    if (response.destroyed) return
    isFresh = query.consistency !== 'stale' && (await parts.waiters.confirm(member))
    const needsProof = query.consistency === 'consistent' || member.freshness.ageMs > query.ageMsMax
    if (!isFresh && needsProof) isFresh = await catchUp(parts, query, request.socket)
    await catalog.current()
  }
  // An empty list is how this API denies a service.
  if (!isFresh && name !== undefined && !reader.mayRead(name)) await guard.admitAfterCatchUp(request)
  if (store.auth.index !== judgedAt || request.caller.token?.expiresMs !== undefined) {
    await guard.admitAgain(request, 'reader')
    reader = readerOf(request.caller, catalog.directory)
  }

  const changedAt = indexNow()
  // Another member may have told a later index for the same answer. Clients start over when theirs goes back.
  const index = query.index > store.storeIndex ? changedAt : Math.max(changedAt, query.index)
  const pairs = [
    ...['Content-Type', 'application/json', 'X-Consul-Index', `${index}`],
    ...['X-Consul-Effective-Consistency', isFresh ? 'consistent' : 'stale'],
    // Go's client fails without these two.
    ...['X-Consul-Knownleader', `${member.leader() !== undefined && !member.freshness.isStale}`],
    ...['X-Consul-Lastcontact', `${isFresh ? 0 : member.freshness.ageMs}`],
  ]
  const audience = name === undefined ? reader.key : reader.mayRead(name)
  const version = `${name === undefined ? catalog.version : catalog.indexOf(name)} ${store.auth.index}`
  const question = JSON.stringify([path, audience, query.tags, query.filter?.text, query.isPassingOnly, query.isPretty])
  const render = (): Iterable<string> => listing.render({ services: visible(catalog, name, reader), query, datacenter })
  await new Promise<void>((sent, fail) =>
    parts.bodies.send({ question, version }, render, { reply, pairs, sent, fail }),
  )
}

/**
 * Waits until this member has all that was acknowledged before the request. Without a leader only `consistent` and `max_stale` fail: a proxy is better
 * off with the last known instances than with none.
 *
 * @returns whether the leader has confirmed it.
 */
async function catchUp(
  { member, inFlight }: QueryParts,
  { consistency, index, ageMsMax }: ConsulQuery,
  socket: Socket,
): Promise<boolean> {
  if (consistency === 'stale' && index <= member.store.storeIndex) return false
  if (!inFlight.take(socket)) throw new HttpError(429, 'too many requests are in flight at this member: retry later')
  try {
    if (consistency !== 'consistent') {
      const isFresh = await new Promise<boolean>((done) => member.healthy(done))
      if (isFresh || member.freshness.ageMs <= ageMsMax) return isFresh
    }
    if ((await new Promise((done) => member.quorumRead(done))) === undefined) return true
    throw new HttpError(500, 'No cluster leader: retry, or leave out consistent and max_stale')
  } finally {
    inFlight.give(socket)
  }
}

function* visible(catalog: CatalogPort, name: string | undefined, reader: Reader): Generator<ListedService> {
  for (const service of name === undefined ? catalog.services() : [catalog.service(name)]) {
    if (service !== undefined && reader.mayRead(service.name)) yield service
  }
}
