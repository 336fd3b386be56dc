/**
 * Builds the responses of `/v2/keys`: status, `X-` headers and body. Cluster failures, such as timeouts, become error 300.
 */

import type { ServerResponse } from 'node:http'
import type { Socket } from 'node:net'
import { ACCESS_UNCONFIRMED, ERRORS, ErrorCode } from '../../api.ts'
import type { KeyAccessRequest } from '../../auth/access.ts'
import { INCARNATION_HEADER } from '../../platform/cluster-identity.ts'
import type { CommandFailure } from '../../store/commands/outcome.ts'
import type { Event } from '../../store/events/event.ts'
import type { Node } from '../../store/tree/node.ts'
import type { Caller } from '../access/caller.ts'
import type { HeaderList } from '../access/cors.ts'
import { denialHeaders, UNCONFIRMED_HEADERS } from '../access/denial.ts'
import type { AccessDenial } from '../access/permit.ts'
import type { ClusterRefusal, MemberPort } from '../ports.ts'
import { send, sendHead } from '../response/send.ts'
import { fitsOneChunk, renderError, renderEvent, renderNode } from './json.ts'

/** The `cause` of error 300 for each cluster failure. etcd clients take "timed out" to mean that the outcome of a write is unknown. */
const CONDITION_CAUSES: Readonly<Record<ClusterRefusal['condition'], string>> = {
  MUSTER_NO_LEADER: 'etcdserver: request timed out',
  MUSTER_TIMEOUT: 'etcdserver: request timed out',
  MUSTER_TIMEOUT_LEADER_LOST: 'etcdserver: request timed out, possibly due to previous leader failure',
  MUSTER_TIMEOUT_CONNECTION_LOST: 'etcdserver: request timed out, possibly due to connection lost',
  MUSTER_OVERLOADED: 'etcdserver: too many requests',
  MUSTER_NO_SPACE: 'etcdserver: no space (delete keys, or give the members larger disks or a larger quota)',
  MUSTER_NO_MEMORY: 'etcdserver: no space (delete keys, or give the members more memory)',
  MUSTER_STOPPED: 'etcdserver: server stopped',
}

export const UNCONFIRMED_TEXT = `${ACCESS_UNCONFIRMED}: this member is cut off or behind, and cannot check your login or rights: ask another member`

/** A response whose whole body is in memory. */
export interface BufferedResponse {
  readonly status: number
  /** The headers as a flat array: name, value, name, value. */
  readonly headers: HeaderList
  readonly body: string
  /** Forces chunked encoding even for a short body, as etcd does for watches. */
  readonly isChunked?: boolean
}

/** A response whose headers have been sent, and whose body is written as events arrive. */
export interface LongLivedResponse {
  readonly destroyed: boolean
  readonly socket: Socket | null
  readonly writableEnded: boolean
  readonly writableNeedDrain: boolean
  /** Returns false if the caller should wait for `drain`. */
  write(text: string): boolean
  end(text?: string): void
  /** Closes the connection. */
  destroy(): void
  /** `close` is emitted when the response has ended, for any reason. */
  on(event: 'close' | 'drain', listener: () => void): void
}

/** Returns the headers of a successful response. `index` is the store index that the response reflects. */
export function successHeaders(member: MemberPort, index: number): HeaderList {
  const headers = errorHeaders(member, index)
  headers.push('X-Raft-Index', `${member.raftIndex}`, 'X-Raft-Term', `${member.raftTerm}`)
  return headers
}

/** Builds the response to a GET of a file. Returns undefined if the value is too long for one chunk. */
export function fileResponse(member: MemberPort, file: Node): BufferedResponse | undefined {
  if (!fitsOneChunk(file.value)) return undefined
  const clockMs = file.deadlineMs === 0 ? 0 : member.clockNowMs()
  const body = `{"action":"get","node":${renderNode(file, clockMs)}}\n`
  return { status: 200, headers: successHeaders(member, member.store.storeIndex), body }
}

/**
 * Builds the response to a write. Returns undefined if the values are too long for one chunk.
 * @param hasNoValue The request's `noValueOnSuccess` parameter.
 */
export function eventResponse(member: MemberPort, event: Event, hasNoValue: boolean): BufferedResponse | undefined {
  const { action, node, prevNode, created, index } = event
  const isActionOnly = hasNoValue && action !== 'delete' && action !== 'compareAndDelete'
  if (!isActionOnly && !(fitsOneChunk(node.value) && fitsOneChunk(prevNode?.value))) return undefined
  const body = isActionOnly ? `{"action":"${action}"}\n` : renderEvent(event)
  return { status: created ? 201 : 200, headers: successHeaders(member, index), body }
}

/** Builds an error response of the key API. */
export function errorResponse(member: MemberPort, code: ErrorCode, cause: string, index = 0): BufferedResponse {
  const { status, message } = ERRORS[code]
  return { status, headers: errorHeaders(member, index), body: renderError(code, message, cause, index) }
}

/** Builds the response for a store error, a cluster failure such as a timeout, or a permission that was revoked during the request. */
export function failureResponse(
  member: MemberPort,
  failure: CommandFailure | ClusterRefusal | AccessDenial,
): BufferedResponse {
  if ('denied' in failure) return deniedResponse(member, failure.denied)
  if ('condition' in failure) return errorResponse(member, ErrorCode.raftInternal, causeOf(failure), 0)
  return errorResponse(member, failure.code, failure.cause, failure.storeIndex)
}

/**
 * Builds the response for a request that was not carried out because a limit of this member is reached.
 * @param limit The limit's name, for the operator.
 */
export function overloadResponse(member: MemberPort, limit: string): BufferedResponse {
  return errorResponse(member, ErrorCode.raftInternal, overloadCause(limit))
}

/**
 * Builds the response for when access cannot be confirmed. Released clients retry a write on the next member only if the cause starts with
 * the overload text. The header signals the same to a proxy.
 */
export function unconfirmedResponse(member: MemberPort): BufferedResponse {
  const response = errorResponse(
    member,
    ErrorCode.raftInternal,
    `${CONDITION_CAUSES.MUSTER_OVERLOADED} (${UNCONFIRMED_TEXT})`,
  )
  return { ...response, headers: [...response.headers, ...UNCONFIRMED_HEADERS] }
}

/** Builds the response for a caller that may not access the key. */
export function deniedResponse(member: MemberPort, caller: Caller, access?: KeyAccessRequest): BufferedResponse {
  if (caller.identity === 'unconfirmed') return unconfirmedResponse(member)
  if (caller.identity === 'busy') return overloadResponse(member, 'passwordsWaitingMax')
  const response = errorResponse(member, ErrorCode.unauthorized, 'Insufficient credentials')
  return { ...response, headers: [...response.headers, ...denialHeaders(caller, access)] }
}

export function sendResponse(response: ServerResponse, { status, headers, body, isChunked }: BufferedResponse): void {
  if (isChunked !== true) return send(response, status, headers, body)
  sendHead(response, status, headers)
  response.end(body)
}

/** A stale member sets this header to the age of its data. */
export const STALE_HEADER = 'X-Muster-Stale-Ms'

export function errorHeaders({ clusterId, founding: incarnation, freshness }: MemberPort, index: number): string[] {
  const headers = ['Content-Type', 'application/json', 'X-Etcd-Cluster-Id', clusterId, 'X-Etcd-Index', `${index}`]
  if (incarnation !== undefined) headers.push(INCARNATION_HEADER, incarnation)
  if (freshness.isStale) headers.push(STALE_HEADER, `${freshness.ageMs}`)
  return headers
}

export function causeOf({ condition, limit }: ClusterRefusal): string {
  return limit === undefined ? CONDITION_CAUSES[condition] : overloadCause(limit)
}

/** The cause of error 300 when a queue is full. Released clients recognize from its first words that nothing was applied. */
export function overloadCause(limit: string): string {
  return `etcdserver: too many requests (${limit} reached)`
}
