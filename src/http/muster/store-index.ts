/**
 * `POST /muster/v1/index`: raises the store index to that of the cluster that the keys came from.
 *
 * `{"to":1229}` also clears the history, and `{"skipTo":1229}` keeps it. etcd has no equivalent.
 */

import type { FastifyInstance } from 'fastify'
import { ADVANCED_INDEX_MAX } from '../../api.ts'
import { type AccessDenial, rejectionOf } from '../access/permit.ts'
import { failureResponse, successHeaders } from '../keys/responses.ts'
import type { ClusterWriteResult } from '../ports.ts'
import type { RouteContext } from '../routing/context.ts'
import { HttpError } from '../routing/errors.ts'
import { replyWith } from '../routing/reply.ts'
import { errorResponses, indexedResponseOf, integer } from '../routing/schema.ts'
import { rootCommandOptions } from './root-command.ts'

const INDEX = { ...integer(0, ADVANCED_INDEX_MAX), type: ['integer', 'null'] }
const INVALID_BODY_MESSAGE = `to must be a whole number up to ${ADVANCED_INDEX_MAX}`

const schema = {
  tags: ['backup'],
  operationId: 'raiseIndex',
  summary: 'Raise the index of the keys',
  body: {
    title: 'IndexChange',
    type: 'object',
    description: 'Give one of the two.',
    properties: {
      to: { ...INDEX, description: 'No watch can start at an older index afterwards.' },
      skipTo: { ...INDEX, description: 'The history is kept.' },
    },
  },
  response: {
    200: indexedResponseOf('Where the index stands now.', ['NewIndex']),
    ...errorResponses('Refusal', 400, 401, 409, 413, 415, 503),
    ...errorResponses('KeyError', 500),
  },
}

export async function storeIndexRoutes(app: FastifyInstance, { member }: RouteContext): Promise<void> {
  type IndexBody = { readonly to?: number | null; readonly skipTo?: number | null }
  app.post<{ Body: IndexBody }>(
    '/muster/v1/index',
    rootCommandOptions(schema, INVALID_BODY_MESSAGE),
    async ({ body, permit }, reply) => {
      const to = body.to ?? body.skipTo
      if (typeof to !== 'number') throw new HttpError(400, INVALID_BODY_MESSAGE)
      const kind = to === body.to ? 'advanceIndex' : 'skipIndex'
      const result = await new Promise<ClusterWriteResult | AccessDenial>((done) =>
        permit.write({ kind, to }, done, false),
      )
      if ('denied' in result) throw rejectionOf(result)
      if (!result.ok) return replyWith(reply, failureResponse(member, result))
      const { index } = result.event
      replyWith(reply, { status: 200, headers: successHeaders(member, index), body: `{"index":${index}}\n` })
    },
  )
}
