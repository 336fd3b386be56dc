/** The error that routes throw to respond in the error format of `/v2/keys`. */

import type { FastifyRequest } from 'fastify'
import { ERRORS, ErrorCode } from '../../api.ts'
import type { HttpLimits } from '../limits.ts'
import type { Rejection } from '../routing/errors.ts'
import { overloadCause } from './responses.ts'

export interface KeyApiErrorDetails {
  /** Overrides the error code's default status. */
  readonly status?: number
  /** The store index at which the error occurred. */
  readonly index?: number
  /** Additional fields for the response body. */
  readonly fields?: object
}

export class KeyApiError extends Error {
  readonly status: number
  readonly index: number
  readonly body: string

  constructor(code: ErrorCode, cause: string, { status, index = 0, fields }: KeyApiErrorDetails = {}) {
    super(cause)
    this.status = status ?? ERRORS[code].status
    this.index = index
    this.body = `${JSON.stringify({ errorCode: code, message: ERRORS[code].message, cause, index, ...fields })}\n`
  }
}

export function invalidFieldError(cause: string): KeyApiError {
  return new KeyApiError(ErrorCode.invalidField, cause)
}

export function overloadedError(limit: keyof HttpLimits): KeyApiError {
  return new KeyApiError(ErrorCode.raftInternal, overloadCause(limit))
}

/** The cause starts with the same words as in `/v2/keys`. */
export function unauthorizedError(what?: string): KeyApiError {
  return new KeyApiError(ErrorCode.unauthorized, `Insufficient credentials${what === undefined ? '' : ` to ${what}`}`)
}

/** Converts a `Rejection` to the error format of `/v2/keys`. */
export function asKeyError({ reason, message }: Rejection, request: FastifyRequest): KeyApiError {
  if (reason === 'unauthorized') return unauthorizedError()
  if (reason === 'invalid') return invalidFieldError(message)
  if (reason === 'malformed') return new KeyApiError(ErrorCode.invalidForm, message)
  if (reason !== 'bodyBytesMax') return overloadedError(reason)
  const { bodyBytesMax } = request.routeOptions.config
  return new KeyApiError(ErrorCode.invalidForm, `the body is too large: at most ${bodyBytesMax} bytes`, { status: 413 })
}
