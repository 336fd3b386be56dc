/** The errors that routes and their hooks throw. */
import type { FastifyInstance, FastifyRequest } from 'fastify'

/** Thrown by a route. The response body is `{"message":…}`, unless the route's plugin has another error format. */
export class HttpError extends Error {
  readonly status: number
  /** A stable `MUSTER_` code for clients that act on this error. It is sent beside the message. */
  readonly code: string | undefined

  constructor(status: number, message: string, code?: string) {
    super(message)
    this.status = status
    this.code = code
  }
}

const REJECTIONS = {
  unauthorized: [401, 'Insufficient credentials'],
  passwordsWaitingMax: [503, 'too many passwords wait to be hashed'],
  bodyBytesMax: [413, 'the request body is too large'],
  bodiesBytesMax: [503, 'too many request bodies at a time'],
  largeWaitMsMax: [503, 'too many large requests at a time'],
  malformed: [400, 'the body is not JSON'],
  invalid: [400, 'the request does not match its schema'],
} as const

/** A request violates its route's declared access, limits or schema. Each API translates it into its own error format. */
export class Rejection extends HttpError {
  readonly reason: keyof typeof REJECTIONS

  constructor(reason: keyof typeof REJECTIONS, message: string = REJECTIONS[reason][1]) {
    super(REJECTIONS[reason][0], message)
    this.reason = reason
  }
}

/** Thrown instead of a denial when this member may lack the latest users, roles and tokens. Only Consul's API has its own format for it. */
export class AccessUnconfirmed extends Error {}

/** Translates each `Rejection` in a plugin's routes into another error. If `translate` returns undefined, the original error is used. */
export function translateRejections(
  app: FastifyInstance,
  translate: (rejection: Rejection, request: FastifyRequest) => Error | undefined,
): void {
  app.setErrorHandler((error, request) => {
    throw (error instanceof Rejection && translate(error, request)) || error
  })
}
