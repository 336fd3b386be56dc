/**
 * The answers of `/v2/keys`: status, `X-` headers, body.
 *
 * Owns: which index stands in which header, conditions as error 300. Leaves to others: JSON of
 * nodes and events (json), bytes on the wire (send).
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
import type { HeaderPairs } from '../access/cors.ts'
import { denialPairs, UNCONFIRMED_PAIRS } from '../access/denial.ts'
import type { Denial } from '../access/permit.ts'
import type { MemberPort, Refusal } from '../ports.ts'
import { send, sendHead } from '../response/send.ts'
import { isShort, renderError, renderEvent, renderNode } from './json.ts'

/** What clients of etcd read as the cause of error 300. They are told that the fate of a write is unknown by "timed out". */
const CONDITION_CAUSES: Readonly<Record<Refusal['condition'], string>> = {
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

/** An answer that is sent whole. */
export interface Answer {
  readonly status: number
  /** Flat: name, value, name, value. */
  readonly pairs: HeaderPairs
  readonly body: string
  /** However short it is. etcd answers a watch so. */
  readonly isChunked?: boolean
}

/** An answer whose head was sent, and whose body waits for events. */
export interface OpenAnswer {
  readonly destroyed: boolean
  readonly socket: Socket | null
  readonly writableEnded: boolean
  readonly writableNeedDrain: boolean
  /** False: wait for `drain`. */
  write(text: string): boolean
  end(text?: string): void
  /** Closes its connection. */
  destroy(): void
  /** `close`: it has ended, in whichever way. */
  on(event: 'close' | 'drain', listener: () => void): void
}

/** Headers of a success: `index` is the store index it speaks of. */
export function successPairs(member: MemberPort, index: number): HeaderPairs {
  const pairs = errorPairs(member, index)
  pairs.push('X-Raft-Index', `${member.raftIndex}`, 'X-Raft-Term', `${member.raftTerm}`)
  return pairs
}

/** A file as it is now; undefined: its value is too long to be sent in one go. */
export function fileAnswer(member: MemberPort, file: Node): Answer | undefined {
  if (!isShort(file.value)) return undefined
  const clockMs = file.deadlineMs === 0 ? 0 : member.clockNowMs()
  const body = `{"action":"get","node":${renderNode(file, clockMs)}}\n`
  return { status: 200, pairs: successPairs(member, member.store.storeIndex), body }
}

/** What a write did. `hasNoValue`: as its client asked for. Undefined: its values are too long to be sent in one go. */
export function eventAnswer(member: MemberPort, event: Event, hasNoValue: boolean): Answer | undefined {
  const { action, node, prevNode, created, index } = event
  const isBrief = hasNoValue && action !== 'delete' && action !== 'compareAndDelete'
  if (!isBrief && !(isShort(node.value) && isShort(prevNode?.value))) return undefined
  const body = isBrief ? `{"action":"${action}"}\n` : renderEvent(event)
  return { status: created ? 201 : 200, pairs: successPairs(member, index), body }
}

/** An error of the key space. */
export function errorAnswer(member: MemberPort, code: ErrorCode, cause: string, index = 0): Answer {
  const { status, message } = ERRORS[code]
  return { status, pairs: errorPairs(member, index), body: renderError(code, message, cause, index) }
}

/** A store error, a cluster failure such as a timeout, or a right that was lost meanwhile. */
export function refusedAnswer(member: MemberPort, refused: CommandFailure | Refusal | Denial): Answer {
  if ('denied' in refused) return deniedAnswer(member, refused.denied)
  if ('condition' in refused) return errorAnswer(member, ErrorCode.raftInternal, causeOf(refused), 0)
  return errorAnswer(member, refused.code, refused.cause, refused.storeIndex)
}

/** A limit of this member is reached; nothing was done. @param limit Its name, for the operator. */
export function overloadAnswer(member: MemberPort, limit: string): Answer {
  return errorAnswer(member, ErrorCode.raftInternal, overloadCause(limit))
}

/** Only after these first words do released clients send a write to the next member. The header says the same to a proxy. */
export function unconfirmedAnswer(member: MemberPort): Answer {
  const answer = errorAnswer(
    member,
    ErrorCode.raftInternal,
    `${CONDITION_CAUSES.MUSTER_OVERLOADED} (${UNCONFIRMED_TEXT})`,
  )
  return { ...answer, pairs: [...answer.pairs, ...UNCONFIRMED_PAIRS] }
}

/** To a caller who may not have the key. */
export function deniedAnswer(member: MemberPort, caller: Caller, question?: KeyAccessRequest): Answer {
  if (caller.identity === 'unconfirmed') return unconfirmedAnswer(member)
  if (caller.identity === 'busy') return overloadAnswer(member, 'passwordsWaitingMax')
  const answer = errorAnswer(member, ErrorCode.unauthorized, 'Insufficient credentials')
  return { ...answer, pairs: [...answer.pairs, ...denialPairs(caller, question)] }
}

export function sendAnswer(response: ServerResponse, { status, pairs, body, isChunked }: Answer): void {
  if (isChunked !== true) return send(response, status, pairs, body)
  sendHead(response, status, pairs)
  response.end(body)
}

/** Has the age of the data, at a member that is stale. */
export const STALE_HEADER = 'X-Muster-Stale-Ms'

export function errorPairs({ clusterId, founding, freshness }: MemberPort, index: number): string[] {
  const pairs = ['Content-Type', 'application/json', 'X-Etcd-Cluster-Id', clusterId, 'X-Etcd-Index', `${index}`]
  if (founding !== undefined) pairs.push(INCARNATION_HEADER, founding)
  if (freshness.isStale) pairs.push(STALE_HEADER, `${freshness.ageMs}`)
  return pairs
}

export function causeOf({ condition, limit }: Refusal): string {
  return limit === undefined ? CONDITION_CAUSES[condition] : overloadCause(limit)
}

/** The cause of error 300 when a queue is full. Released clients know by its first words that nothing was applied. */
export function overloadCause(limit: string): string {
  return `etcdserver: too many requests (${limit} reached)`
}
