/**
 * The result of evaluating a request to change users, roles or the auth-enabled flag, and the size limits of auth records.
 */
import type { AuthPut } from '../store/commands/command.ts'
import type { AuthRecords, Role, User } from './records.ts'

/** The request is refused, or would change nothing. */
export interface AuthRejection {
  readonly kind: 'refused'
  readonly status: number
  /** The message exactly as it is sent to the client. */
  readonly message: string
  /** etcd refuses this request only in its store, after it has created the auth directories if they were missing. */
  readonly createsDirectories: boolean
}

/** An accepted request, which takes effect when these puts are applied. */
export interface AuthChange {
  readonly kind: 'change'
  readonly status: 200 | 201
  readonly puts: readonly AuthPut[]
  /** The record to return in the response body, or undefined for an empty body. */
  readonly responseRecord: { readonly user: User } | { readonly role: Role } | undefined
}

export type AuthDecision = AuthRejection | AuthChange

/** The maximum number of users, and separately of roles. */
export const RECORDS_MAX = 10_000
/** The maximum length of a user or role record, in characters. */
export const RECORD_LENGTH_MAX = 256 * 1024

/** The maximum length of all user and role records together. A member keeps them parsed, which can take ten times as much memory. */
const TOTAL_LENGTH_MAX = 8 * 1024 * 1024

/** Refuses a request that etcd refuses before it reaches the store. */
export function refuse(status: number, message: string): AuthRejection {
  return { kind: 'refused', status, message, createsDirectories: false }
}

/** Refuses a request that etcd refuses only when its store attempts the change. */
export function refuseInStore(status: number, message: string): AuthRejection {
  return { kind: 'refused', status, message, createsDirectories: true }
}

/** Returns an accepted change, or a refusal if a record would be too large. */
export function acceptChange(
  status: 200 | 201,
  puts: readonly AuthPut[],
  responseRecord: AuthChange['responseRecord'],
): AuthDecision {
  if (puts.some(({ value }) => (value?.length ?? 0) > RECORD_LENGTH_MAX))
    return refuse(413, 'auth: The record is too large')
  return { kind: 'change', status, puts, responseRecord }
}

/**
 * Refuses a change that would take users and roles over their total length limit. A change that does not increase the total always passes.
 */
export function enforceTotalLength(records: AuthRecords, decision: AuthDecision): AuthDecision {
  if (decision.kind !== 'change') return decision
  const { before, after } = records.totalLengthWith(decision.puts)
  if (after <= Math.max(before, TOTAL_LENGTH_MAX)) return decision
  return refuse(
    413,
    `auth: Users and roles may have ${TOTAL_LENGTH_MAX} characters together: remove some, or use patterns with *`,
  )
}

/** The refusal for exceeding `RECORDS_MAX`. */
export function refuseTooMany(what: 'users' | 'roles'): AuthRejection {
  return refuse(403, `auth: The maximum number of ${what} is reached`)
}
