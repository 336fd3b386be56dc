/**
 * Conditions that keep names from being served.
 *
 * Owns: the codes, which are API, and the class that carries them. Leaves to others: failures of the store (`ClientError`).
 */
import { ApiError } from '../../client/errors.ts'
import { CodedError } from '../../platform/coded-error.ts'

/** Every code of a DnsError. Never reused. */
export type DnsErrorCode =
  /** Words that make no domain, address or time, or that would send questions round in a circle. */
  | 'MUSTER_DNS_BAD_SETTINGS'
  /** An address cannot be listened at. */
  | 'MUSTER_DNS_LISTEN'

export class DnsError extends CodedError<DnsErrorCode> {
  override readonly name = 'DnsError'
}

/** Whether the store refuses the login, or has no right for the user. */
export function isDenied(error: unknown): boolean {
  return error instanceof ApiError && (error.status === 401 || error.status === 403)
}
