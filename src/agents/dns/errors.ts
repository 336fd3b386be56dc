/**
 * Errors that prevent the DNS server from starting. Their codes are public API. Store failures are `ClientError`s instead.
 */
import { ApiError } from '../../client/errors.ts'
import { CodedError } from '../../platform/coded-error.ts'

/** Every code of a DnsError. Never reused. */
export type DnsErrorCode =
  /** An invalid domain, address or duration, or settings that would cause a forwarding loop. */
  | 'MUSTER_DNS_BAD_SETTINGS'
  /** The server cannot listen on an address. */
  | 'MUSTER_DNS_LISTEN'

export class DnsError extends CodedError<DnsErrorCode> {
  override readonly name = 'DnsError'
}

/** Whether the store rejected the credentials or denied the user access. */
export function isDenied(error: unknown): boolean {
  return error instanceof ApiError && (error.status === 401 || error.status === 403)
}
