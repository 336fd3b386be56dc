/**
 * Serves one Consul query for services or keys, which may block until there is a change. Handles the consistency modes, the waiting and the
 * index.
 *
 * `X-Consul-Index` is a store index since which the result has not changed. Store indexes are the same on all members, so a client may send
 * it to any member.
 */

import type { FastifyReply, FastifyRequest } from 'fastify'
import type { Caller } from '../access/caller.ts'
import { UNCONFIRMED_HEADERS } from '../access/denial.ts'
import type { Guard } from '../access/guard.ts'
import { type AccessDenial, rejectionOf } from '../access/permit.ts'
import type { SharedLimit } from '../clients/shared-limit.ts'
import { closeOnClientEnd } from '../connections/half-close.ts'
import type { ClusterRefusal, MemberPort } from '../ports.ts'
import type { BodyKey } from '../response/body-cache.ts'
import { HttpError } from '../routing/errors.ts'
import type { BlockedQueries } from './blocked-queries.ts'
import { permissionsIndex } from './key-permissions.ts'
import type { ConsulQuery } from './query.ts'
import type { RenderBody, ResponseHead, SharedBodies } from './shared-bodies.ts'

/** As in Consul, a wait is extended by up to this fraction, so that clients that started together do not return together. */
const JITTER = 1 / 16
/** A response is rendered again if the caller's permissions change during rendering. After this many attempts the query gets status 429. */
const RENDER_ATTEMPTS_MAX = 10

export interface QueryDependencies {
  readonly member: MemberPort
  readonly guard: Guard
  readonly blockedQueries: BlockedQueries
  readonly bodies: SharedBodies
  /** Limits the number of requests in flight at this member. */
  readonly inFlight: SharedLimit
}

/** The data that a query reads: a catalog listing or a range of keys. */
export interface QuerySubject {
  /**
   * Whether a member that cannot confirm a denial still responds from its own records. The response is then as stale as any other: a new
   * permission is missing from it just as a new key would be.
   */
  readonly allowsStaleDenial?: boolean
  /** Resolves once the subject's views reflect everything that this member has applied. */
  sync?(): Promise<void>
  viewOf(caller: Caller): SubjectView
}

/** The part of a subject that one caller may see. */
export interface SubjectView {
  /** Whether the caller may see none of the subject. */
  readonly isDenied: boolean
  /** Returns a store index since which neither the subject nor the caller's permissions have changed. */
  index(): number
  /**
   * Calls `onChange` when the index or any permissions may have changed.
   * @returns A function that unsubscribes.
   */
  listen(onChange: () => void): () => void
  /** @throws HttpError */
  result(): QueryResult
}

interface AuthorizedView extends SubjectView {
  isAuthorized(): boolean
}

export interface QueryResult extends BodyKey {
  readonly render: RenderBody
  /** Returns the status and headers for a body of this size. */
  headOf(bodyBytes: number): ResponseHead
}

interface ResultState {
  readonly index: number
  readonly isFresh: boolean
  /** The caller is denied by records that may be outdated. A proxy then asks the other members first. */
  readonly isUnconfirmed: boolean
}

export const JSON_HEAD: ResponseHead = { status: 200, headers: ['Content-Type', 'application/json'] }

/** @throws HttpError */
export async function serveQuery(
  deps: QueryDependencies,
  subject: QuerySubject,
  query: ConsulQuery,
  reply: FastifyReply,
): Promise<void> {
  const { member, guard } = deps
  const { raw: response, request } = reply
  const { store } = member
  const currentView = async (): Promise<AuthorizedView> => {
    await subject.sync?.()
    await request.permit.revalidateOrThrow()
    const { caller } = request.permit
    // The view is built from the caller's roles, so a change of those invalidates it too.
    const isAuthorized = (): boolean =>
      request.permit.isValid() &&
      (store.auth.index === caller.authIndex || permissionsIndex(store, guard.records, caller) <= caller.authIndex)
    return { ...subject.viewOf(caller), isAuthorized }
  }
  let isFresh = await catchUp(deps, query, request)
  let view = await currentView()

  // A forced recovery skips a range of store indexes. A client with an index in that range may have seen changes that no longer exist.
  const indexNow = (): number => Math.max(view.index(), store.indexGapEnd(query.index) ?? 0)
  // An index from another cluster, or from before a restore, would not be reached for a long time, so do not wait for it.
  const isUnknownIndex = isFresh && query.index > store.storeIndex
  if (indexNow() <= query.index && !isUnknownIndex) {
    const shouldReturn = (): boolean =>
      indexNow() > query.index || member.freshness.isStale || !request.permit.isValid()
    closeOnClientEnd(response)
    await deps.blockedQueries.wait({
      response,
      timeoutMs: query.waitMs * (1 + JITTER * Math.random()),
      listen: view.listen,
      shouldReturn,
    })
    if (response.destroyed) return
    isFresh = query.consistency !== 'stale' && (await deps.blockedQueries.confirmUpToDate(member))
    const needsConfirmation = query.consistency === 'consistent' || member.freshness.ageMs > query.ageMsMax
    if (!isFresh && needsConfirmation) isFresh = await catchUp(deps, query, request)
    view = await currentView()
  }
  // The permission may have just been granted through another member.
  let isUnconfirmed = false
  if (!isFresh && view.isDenied) {
    if (subject.allowsStaleDenial) isUnconfirmed = !(await guard.catchUp())
    else await guard.admitAfterCatchUp(request)
    view = await currentView()
  }

  for (let attempt = 1; attempt <= RENDER_ATTEMPTS_MAX; attempt += 1) {
    const changedAt = indexNow()
    // Another member may have returned a later index for the same result. Clients start over if the index goes backwards.
    const index = query.index > store.storeIndex ? changedAt : Math.max(changedAt, query.index)
    if (await send(deps, view, { index, isFresh, isUnconfirmed }, reply)) return
    view = await currentView()
  }
  throw new HttpError(429, 'your rights keep changing while the answer is rendered: retry later')
}

/** @returns False if the caller's permissions changed first, in which case nothing was sent. */
function send(
  { member, bodies }: QueryDependencies,
  { result: resultOf, isAuthorized }: AuthorizedView,
  { index, isFresh, isUnconfirmed }: ResultState,
  reply: FastifyReply,
): Promise<boolean> {
  const result = resultOf()
  const consulHeaders = [
    ...['X-Consul-Index', `${index}`],
    ...['X-Consul-Effective-Consistency', isFresh ? 'consistent' : 'stale'],
    // Go's client fails without these two.
    ...['X-Consul-Knownleader', `${member.leader() !== undefined && !member.freshness.isStale}`],
    ...['X-Consul-Lastcontact', `${isFresh ? 0 : member.freshness.ageMs}`],
    ...(isUnconfirmed ? UNCONFIRMED_HEADERS : []),
  ]
  const headOf = (bodyBytes: number): ResponseHead => {
    const { status, headers } = result.headOf(bodyBytes)
    return { status, headers: [...headers, ...consulHeaders] }
  }
  return new Promise((done, fail) => bodies.send(result, result.render, { reply, headOf, isAuthorized, done, fail }))
}

/**
 * Waits until this member has every write that was acknowledged before the request. Without a leader, only `consistent` and `max_stale`
 * queries fail: a proxy is better off with the last known instances than with none.
 *
 * @returns Whether the leader has confirmed that this member is up to date.
 */
async function catchUp(
  { member, inFlight }: QueryDependencies,
  { consistency, index, ageMsMax }: ConsulQuery,
  { socket, permit }: FastifyRequest,
): Promise<boolean> {
  if (consistency === 'stale' && index <= member.store.storeIndex) return false
  if (!inFlight.tryAcquire(socket))
    throw new HttpError(429, 'too many requests are in flight at this member: retry later')
  try {
    if (consistency !== 'consistent') {
      const isFresh = await new Promise<boolean>((done) => member.checkLeader(done))
      if (isFresh || member.freshness.ageMs <= ageMsMax) return isFresh
    }
    const refusal = await new Promise<ClusterRefusal | AccessDenial | undefined>((done) => permit.quorumRead(done))
    if (refusal === undefined) return true
    if ('denied' in refusal) throw rejectionOf(refusal)
    throw new HttpError(500, 'No cluster leader: retry, or leave out consistent and max_stale')
  } finally {
    inFlight.release(socket)
  }
}
