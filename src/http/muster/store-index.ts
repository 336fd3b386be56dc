/**
 * `POST /muster/v1/index` with `{"to":1229}`: takes the store index to that of the cluster that the keys came from, and clears the
 * history. With `{"skipTo":1229}` the history stays. Ours.
 *
 * Owns: what a body may say, the answer. Leaves to others: who may (`root-command.ts`), what it means (the store).
 */

import type { FastifyInstance } from 'fastify'
import { ADVANCED_INDEX_MAX } from '../../api.ts'
import { type Denial, rejectionOf } from '../access/permit.ts'
import { refusedAnswer, successPairs } from '../keys/reply.ts'
import type { WriteAnswer } from '../ports.ts'
import type { RouteContext } from '../routing/context.ts'
import { HttpError } from '../routing/errors.ts'
import { replyWith } from '../routing/reply.ts'
import { errorResponses, indexedResponseOf, integer } from '../routing/schema.ts'
import { rootCommand } from './root-command.ts'

const INDEX = { ...integer(0, ADVANCED_INDEX_MAX), type: ['integer', 'null'] }
const WANTED = `to must be a whole number up to ${ADVANCED_INDEX_MAX}`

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
  type Body = { readonly to?: number | null; readonly skipTo?: number | null }
  app.post<{ Body: Body }>('/muster/v1/index', rootCommand(schema, WANTED), async ({ body, permit }, reply) => {
    const to = body.to ?? body.skipTo
    if (typeof to !== 'number') throw new HttpError(400, WANTED)
    const kind = to === body.to ? 'advanceIndex' : 'skipIndex'
    const answer = await new Promise<WriteAnswer | Denial>((done) => permit.write({ kind, to }, done, false))
    if ('denied' in answer) throw rejectionOf(answer)
    if (!answer.ok) return replyWith(reply, refusedAnswer(member, answer))
    const { index } = answer.event
    replyWith(reply, { status: 200, pairs: successPairs(member, index), body: `{"index":${index}}\n` })
  })
}
