/** A request of this folder that is answered with an error, in the shape of those of `/v2/keys`. Thrown, and caught in `call.ts`. */
import { ERRORS, ErrorCode } from '../../api.ts'
import { overloadCause } from '../keys/reply.ts'
import type { HttpLimits } from '../limits.ts'

export interface RefusalDetails {
  /** Instead of the code's own. */
  readonly status?: number
  /** The store index at which it was decided. */
  readonly index?: number
  /** Further fields of the body. */
  readonly fields?: object
}

export class Refused extends Error {
  readonly status: number
  readonly index: number
  readonly body: string

  constructor(code: ErrorCode, cause: string, { status, index = 0, fields }: RefusalDetails = {}) {
    super(cause)
    this.status = status ?? ERRORS[code].status
    this.index = index
    this.body = `${JSON.stringify({ errorCode: code, message: ERRORS[code].message, cause, index, ...fields })}\n`
  }
}

export function invalidField(cause: string): Refused {
  return new Refused(ErrorCode.invalidField, cause)
}

export function overloaded(limit: keyof HttpLimits): Refused {
  return new Refused(ErrorCode.raftInternal, overloadCause(limit))
}

/** The cause begins as that of `/v2/keys` does. */
export function unauthorized(what?: string): Refused {
  return new Refused(ErrorCode.unauthorized, `Insufficient credentials${what === undefined ? '' : ` to ${what}`}`)
}
