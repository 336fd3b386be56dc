/** The errors that routes and their hooks throw. */
import type { FastifyInstance, FastifyRequest } from 'fastify'

/** Thrown by a route. It is answered as `{"message":…}`, unless the route's plugin has another form for errors. */
export class HttpError extends Error {
  readonly status: number

  constructor(status: number, message: string) {
    super(message)
    this.status = status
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

/** A request breaks what its route has declared. Each API has its own words for that. */
export class Rejection extends HttpError {
  readonly reason: keyof typeof REJECTIONS

  constructor(reason: keyof typeof REJECTIONS, message: string = REJECTIONS[reason][1]) {
    super(REJECTIONS[reason][0], message)
    this.reason = reason
  }
}

/** Instead of a denial, where this member may lack the latest users, roles and tokens. Only Consul's API has other words for it. */
export class AccessUnconfirmed extends Error {}

/** Puts the rejections of a plugin's routes into other words. Where `reword` returns nothing, the usual ones stay. */
export function rewordRejections(
  app: FastifyInstance,
  reword: (rejection: Rejection, request: FastifyRequest) => Error | undefined,
): void {
  app.setErrorHandler((error, request) => {
    throw (error instanceof Rejection && reword(error, request)) || error
  })
}
