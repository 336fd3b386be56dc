/**
 * The errors that end a session, a lock or a leadership. Each has a stable `code`.
 *
 * They are used as the abort reason of signals, and pending calls reject with them.
 */
import { CodedError } from '../../platform/coded-error.ts'

export type CoordinationErrorCode =
  'MUSTER_SESSION_LOST' | 'MUSTER_SESSION_CLOSED' | 'MUSTER_SESSION_FULL' | 'MUSTER_LOCK_LOST' | 'MUSTER_LOCK_RELEASED'

/** `definite` and `retriable` for each code. An ended session never recovers, but a lost lock can be acquired again. */
const TRAITS_BY_CODE: Readonly<
  Record<CoordinationErrorCode, { readonly definite: boolean; readonly retriable: boolean }>
> = {
  MUSTER_SESSION_LOST: { definite: false, retriable: false },
  MUSTER_SESSION_CLOSED: { definite: true, retriable: false },
  MUSTER_SESSION_FULL: { definite: true, retriable: true },
  MUSTER_LOCK_LOST: { definite: true, retriable: true },
  MUSTER_LOCK_RELEASED: { definite: true, retriable: true },
}

/** After this error, the caller must assume that it no longer holds the session, lock or leadership. */
export class CoordinationError extends CodedError<CoordinationErrorCode> {
  override readonly name = 'CoordinationError'
  /** True if a server confirmed that the key is gone, or we released it. False if the store may keep it until its TTL ends. */
  readonly definite: boolean
  /** Whether the same call, with the same session where one was given, may succeed later. */
  readonly retriable: boolean

  constructor(code: CoordinationErrorCode, message: string, cause?: unknown) {
    super(code, message, cause)
    this.definite = TRAITS_BY_CODE[code].definite
    this.retriable = TRAITS_BY_CODE[code].retriable
  }
}
