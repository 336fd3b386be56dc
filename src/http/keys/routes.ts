/** The routes of `/v2/keys`. They receive the form, and `handler.ts` does the rest. */

import type { FastifyInstance, FastifyReply, FastifyRequest } from 'fastify'
import { ErrorCode } from '../../api.ts'
import { discardBody } from '../request/body.ts'
import type { BodyType } from '../request/media-type.ts'
import { bodyType } from '../request/media-type.ts'
import type { RouteContext } from '../routing/context.ts'
import { bodyOf, queryOf, queueLargeBodies, receiveBody, wildcardOf } from '../routing/declarations.ts'
import { translateRejections } from '../routing/errors.ts'
import { failReply, replyWith, withRawResponse } from '../routing/reply.ts'
import type { KeysHandler } from './handler.ts'
import { asKeyError, KeyApiError } from './key-api-error.ts'
import { exceededKeyLimit } from './key-limits.ts'
import type { KeysMethod } from './parse.ts'
import { errorResponse, sendResponse } from './responses.ts'

export async function keysRoutes(
  app: FastifyInstance,
  context: RouteContext & { readonly keys: KeysHandler },
): Promise<void> {
  const { keys, member, limits, meter, bodyBudget, largeWrites, closing } = context
  const isKeyWithinLimits = (request: FastifyRequest): boolean =>
    exceededKeyLimit(request.method, keyOf(request), limits) === undefined

  // As in etcd, a body that is not a form is ignored, however long it is.
  app.addContentTypeParser('*', (request, _payload, done) => {
    if (request.method === 'DELETE' || (typeOf(request) === 'form' && isKeyWithinLimits(request)))
      receiveBody(request, bodyBudget, done)
    else discardBody(request.raw, () => done(null))
  })
  translateRejections(app, (rejection, request) => {
    const isTooLarge = rejection.reason === 'bodyBytesMax'
    const error = isTooLarge
      ? new KeyApiError(ErrorCode.invalidForm, 'http: POST too large')
      : asKeyError(rejection, request)
    meter.recordFailure(request.method, error.status)
    return error
  })

  const handler = (request: FastifyRequest, reply: FastifyReply): void => {
    const input = {
      method: request.method as KeysMethod,
      path: keyOf(request),
      query: queryOf(request),
      body: bodyOf(request),
    }
    // Drop the body: no budget counts it any more, and a client that reads the response slowly would keep it in memory.
    request.body = ''
    keys.handle(input, request.permit, {
      socket: request.socket,
      reply: (result) => {
        if (closing.aborted) reply.raw.shouldKeepAlive = false
        // The response is already in its final form, so bypass fastify's header handling.
        withRawResponse(reply, (response) => sendResponse(response, result))
      },
      stream: (write) => withRawResponse(reply, write),
      fail: (error) => failReply(reply, error),
    })
  }
  const formHandler = (request: FastifyRequest, reply: FastifyReply): void => {
    const type = typeOf(request)
    if (typeof type === 'string' || !isKeyWithinLimits(request)) return handler(request, reply)
    replyWith(reply, errorResponse(member, ErrorCode.invalidForm, type.fault))
    meter.recordFailure(request.method, reply.statusCode)
  }

  const withoutBody = { config: { access: 'perKey', bodyBytesMax: 0 } } as const
  const withForm = {
    config: { access: 'perKey', bodyBytesMax: limits.bodyBytesMax },
    preValidation: queueLargeBodies(largeWrites),
  } as const
  for (const url of ['/v2/keys', '/v2/keys/*']) {
    app.head(url, withoutBody, handler)
    app.get(url, withoutBody, handler)
    app.put(url, withForm, formHandler)
    app.post(url, withForm, formHandler)
    app.delete(url, withoutBody, handler)
  }
}

/** `/v2/keys` is the empty key, which permissions distinguish from `/`. */
function keyOf(request: FastifyRequest): string {
  const below = wildcardOf(request)
  return below === undefined ? '' : `/${below}`
}

function typeOf({ raw }: FastifyRequest): BodyType {
  return bodyType(raw.headers['content-type'] ?? '')
}
