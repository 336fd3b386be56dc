/**
 * The client's error classes. Each error has a stable `code`, and shows whether the request may have been applied.
 *
 * `transport/failures.ts` creates them from responses and connection errors.
 */
import { isRejectedChange } from '../api.ts'

/** Codes of failures that the client detects itself. Errors from a server have numeric codes (`ErrorCode`). */
export type ClientErrorCode =
  | 'MUSTER_CLIENT_UNREACHABLE'
  | 'MUSTER_CLIENT_TIMEOUT'
  | 'MUSTER_CLIENT_ANSWER_CUT'
  | 'MUSTER_CLIENT_ANSWER_TOO_LARGE'
  | 'MUSTER_CLIENT_BAD_ANSWER'
  | 'MUSTER_CLIENT_BAD_VALUE'
  | 'MUSTER_CLIENT_BUSY'
  | 'MUSTER_CLIENT_CLOSED'
  | 'MUSTER_CLIENT_NO_LEADER'
  | 'MUSTER_CLIENT_OTHER_CLUSTER'

/** The properties of a failure that decide whether a request can be retried. */
export interface FailureTraits {
  /** The request was certainly not applied. */
  readonly definite: boolean
  /** The same request may succeed later. */
  readonly retriable: boolean
  readonly cause?: unknown
}

/** Any failure of a request. */
export class ClientError extends Error {
  override readonly name: string = 'ClientError'
  /** A `ClientErrorCode`, or the number of a v2 API error. */
  readonly code: ClientErrorCode | number
  /** True if the request was certainly not applied. False if it may have been applied, or may still be. */
  readonly definite: boolean
  /** Whether the same request may succeed later. Retry a write only if it is idempotent, or if `definite` is true. */
  readonly retriable: boolean
  /** The store index at which the server rejected the request. 0 if unknown. */
  readonly index: number = 0

  constructor(code: ClientErrorCode | number, message: string, traits: FailureTraits) {
    super(message, traits.cause === undefined ? undefined : { cause: traits.cause })
    this.code = code
    this.definite = traits.definite
    this.retriable = traits.retriable
  }
}

export const LOGIN_VERDICTS = ['accepted', 'refused'] as const

/**
 * With status 401: `accepted` if a permission is missing, `refused` if the password is wrong, undefined if the server does not distinguish
 * them.
 */
export type LoginVerdict = (typeof LOGIN_VERDICTS)[number] | undefined

interface ApiErrorDetails {
  /** The error of an earlier attempt that may have been applied. It makes this error indefinite too. */
  readonly earlierError?: ClientError | undefined
  /** Whether the request is read-only, which makes the error definite. */
  readonly isRead?: boolean
  readonly condition?: string | undefined
}

/** An error response from a server. `code` is the API's error number, or 0 if the response has none, as with a proxy's 401. */
export class ApiError extends ClientError {
  override readonly name = 'ApiError'
  override readonly code: number
  /** HTTP status. */
  readonly status: number
  override readonly index: number
  /** The API's `cause` field, usually the key or the failed comparison. Empty if there is none. */
  readonly reason: string
  /** The API's `message` field. */
  readonly sentence: string
  /** The `MUSTER_` code of a failed membership change. */
  readonly condition: string | undefined
  /** A request without credentials counts as `accepted`. */
  login: LoginVerdict
  /** The member marked its data as possibly stale, so a key that it did not find may exist. */
  stale = false

  constructor(
    status: number,
    code: number,
    message: string,
    reason: string,
    index: number,
    details: ApiErrorDetails = {},
  ) {
    const { earlierError, isRead = false, condition } = details
    const ofStatus = message === '' ? `status ${status}` : `status ${status}: ${message}`
    const text = code === 0 ? ofStatus : `${code} ${message}`
    const isTransient = code === 300 || code === 301 || (code === 0 && status >= 500)
    super(code, reason === '' ? text : `${text} (${reason})`, {
      // With errors 300 and 301 the proposal may still be applied, unless it was rejected immediately.
      definite:
        isRead ||
        (earlierError === undefined && (!isTransient || isRefusedAtOnce(reason) || isRejectedChange(condition))),
      retriable: isTransient && keyLimitOf(reason) === undefined,
      cause: earlierError,
    })
    this.code = code
    this.status = status
    this.index = index
    this.reason = reason
    this.sentence = message
    this.condition = condition
  }

  /** The name of the server limit that the key exceeds, if any. A retry would fail in the same way. */
  get keyLimit(): string | undefined {
    return keyLimitOf(this.reason)
  }
}

const NO_SPACE = 'etcdserver: no space'

function isRefusedAtOnce(reason: string): boolean {
  return ['etcdserver: too many requests', NO_SPACE, 'this member does not serve yet'].some((start) =>
    reason.startsWith(start),
  )
}

/** Whether the store is out of space. That lasts until an operator frees some, so an immediate retry would only delay the error. */
export function isStoreFull(error: ClientError): boolean {
  return error instanceof ApiError && error.reason.startsWith(NO_SPACE)
}

function keyLimitOf(reason: string): string | undefined {
  return /\((key\w+Max) reached\)/.exec(reason)?.[1]
}

/** Whether the login was accepted but lacks a permission. With a wrong password, the permissions are unknown. */
export function isForbidden(error: unknown): boolean {
  return error instanceof ApiError && error.status === 401 && error.login === 'accepted'
}
