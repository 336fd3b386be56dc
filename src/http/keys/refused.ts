/** Thrown by a route, and answered in the shape of the errors of `/v2/keys`. */

import type { FastifyRequest } from 'fastify'
import { ERRORS, ErrorCode } from '../../api.ts'
import type { HttpLimits } from '../limits.ts'
import type { Rejection } from '../routing/errors.ts'
import { overloadCause } from './reply.ts'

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

/** A rejection in that shape. */
export function asKeyError({ reason, message }: Rejection, request: FastifyRequest): Refused {
  if (reason === 'unauthorized') return unauthorized()
  if (reason === 'invalid') return invalidField(message)
  if (reason === 'malformed') return new Refused(ErrorCode.invalidForm, message)
  if (reason !== 'bodyBytesMax') return overloaded(reason)
  const { bodyBytesMax } = request.routeOptions.config
  return new Refused(ErrorCode.invalidForm, `the body is too large: at most ${bodyBytesMax} bytes`, { status: 413 })
}
