/**
 * One request for services or keys, which may wait for a change.
 *
 * Owns: how fresh the answer is, when it is due, and its index. `X-Consul-Index` is a store index since which the answer has not changed.
 * Store indexes are the same on all members, so a client may take it to any of them.
 */

import type { FastifyReply, FastifyRequest } from 'fastify'
import type { Caller } from '../access/caller.ts'
import type { Guard } from '../access/guard.ts'
import { type Denial, rejectionOf } from '../access/permit.ts'
import type { SharedLimit } from '../clients/shared-limit.ts'
import { endWithClient } from '../connections/half-close.ts'
import type { MemberPort, Refusal } from '../ports.ts'
import type { BodyKey } from '../response/kept-bodies.ts'
import { HttpError } from '../routing/errors.ts'
import { rightsIndex } from './key-rights.ts'
import type { ConsulQuery } from './query.ts'
import type { Head, Render, SharedBodies } from './shared-bodies.ts'
import type { Waiters } from './waiters.ts'

/** As in Consul, a wait is longer by up to this share, so that clients that began together do not come back together. */
const JITTER = 1 / 16
/** An answer is rendered again if its caller's rights have changed meanwhile. After so many attempts the query gets status 429. */
const RENDER_ATTEMPTS_MAX = 10

export interface QueryParts {
  readonly member: MemberPort
  readonly guard: Guard
  readonly waiters: Waiters
  readonly bodies: SharedBodies
  readonly inFlight: SharedLimit
}

/** What a query asks for. */
export interface Subject {
  /** Resolves when its views show all that this member has applied. */
  current?(): Promise<void>
  viewOf(caller: Caller): View
}

/** A subject, as far as one caller may see it. */
export interface View {
  /** They may see none of it. */
  readonly isDenied: boolean
  /** A store index since which neither the subject nor their rights have changed. */
  index(): number
  /** Has `look` called when the index, or anybody's rights, may have changed. @returns what ends that. */
  listen(look: () => void): () => void
  /** @throws HttpError */
  answer(): Answer
}

interface AuthorizedView extends View {
  isAuthorized(): boolean
}

export interface Answer extends BodyKey {
  readonly render: Render
  headOf(bodyBytes: number): Head
}

export const JSON_HEAD: Head = { status: 200, pairs: ['Content-Type', 'application/json'] }

/** @throws HttpError */
export async function answerQuery(
  parts: QueryParts,
  subject: Subject,
  query: ConsulQuery,
  reply: FastifyReply,
): Promise<void> {
  const { member, guard } = parts
  const { raw: response, request } = reply
  const { store } = member
  const currentView = async (): Promise<AuthorizedView> => {
    await subject.current?.()
    await request.permit.demand()
    const { caller } = request.permit
    // The view is built from the caller's roles, so a change of those invalidates it too.
    const isAuthorized = (): boolean =>
      request.permit.isValid() &&
      (store.auth.index === caller.authIndex || rightsIndex(store, guard.records, caller) <= caller.authIndex)
    return { ...subject.viewOf(caller), isAuthorized }
  }
  let isFresh = await catchUp(parts, query, request)
  let view = await currentView()

  // A client whose index a forced recovery has skipped may have seen changes that no longer exist.
  const indexNow = (): number => Math.max(view.index(), store.gapAround(query.index) ?? 0)
  // The index of another cluster, or of this one before it was restored from a backup, would not be reached for a long time.
  const isForeign = isFresh && query.index > store.storeIndex
  if (indexNow() <= query.index && !isForeign) {
    const isDue = (): boolean => indexNow() > query.index || member.freshness.isStale || !request.permit.isValid()
    endWithClient(response)
    await parts.waiters.wait({ response, ms: query.waitMs * (1 + JITTER * Math.random()), listen: view.listen, isDue })
    if (response.destroyed) return
    isFresh = query.consistency !== 'stale' && (await parts.waiters.confirm(member))
    const needsProof = query.consistency === 'consistent' || member.freshness.ageMs > query.ageMsMax
    if (!isFresh && needsProof) isFresh = await catchUp(parts, query, request)
    view = await currentView()
  }
  // The right may have been granted through another member.
  if (!isFresh && view.isDenied) {
    await guard.admitAfterCatchUp(request)
    view = await currentView()
  }

  for (let attempt = 1; attempt <= RENDER_ATTEMPTS_MAX; attempt += 1) {
    const changedAt = indexNow()
    // Another member may have told a later index for the same answer. Clients start over when theirs goes back.
    const index = query.index > store.storeIndex ? changedAt : Math.max(changedAt, query.index)
    if (await send(parts, view, { index, isFresh }, reply)) return
    view = await currentView()
  }
  throw new HttpError(429, 'your rights keep changing while the answer is rendered: retry later')
}

/** @returns false if the caller's access changed first. Nothing was sent then. */
function send(
  { member, bodies }: QueryParts,
  { answer: answerOf, isAuthorized }: AuthorizedView,
  { index, isFresh }: { readonly index: number; readonly isFresh: boolean },
  reply: FastifyReply,
): Promise<boolean> {
  const answer = answerOf()
  const consulPairs = [
    ...['X-Consul-Index', `${index}`],
    ...['X-Consul-Effective-Consistency', isFresh ? 'consistent' : 'stale'],
    // Go's client fails without these two.
    ...['X-Consul-Knownleader', `${member.leader() !== undefined && !member.freshness.isStale}`],
    ...['X-Consul-Lastcontact', `${isFresh ? 0 : member.freshness.ageMs}`],
  ]
  const headOf = (bodyBytes: number): Head => {
    const { status, pairs } = answer.headOf(bodyBytes)
    return { status, pairs: [...pairs, ...consulPairs] }
  }
  return new Promise((done, fail) => bodies.send(answer, answer.render, { reply, headOf, isAuthorized, done, fail }))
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
  { socket, permit }: FastifyRequest,
): Promise<boolean> {
  if (consistency === 'stale' && index <= member.store.storeIndex) return false
  if (!inFlight.take(socket)) throw new HttpError(429, 'too many requests are in flight at this member: retry later')
  try {
    if (consistency !== 'consistent') {
      const isFresh = await new Promise<boolean>((done) => member.healthy(done))
      if (isFresh || member.freshness.ageMs <= ageMsMax) return isFresh
    }
    const refusal = await new Promise<Refusal | Denial | undefined>((done) => permit.quorumRead(done))
    if (refusal === undefined) return true
    if ('denied' in refusal) throw rejectionOf(refusal)
    throw new HttpError(500, 'No cluster leader: retry, or leave out consistent and max_stale')
  } finally {
    inFlight.give(socket)
  }
}
