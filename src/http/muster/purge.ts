/** `POST /muster/v1/purge`: takes the past of a key out of the history. For root, since it removes the record of who changed what. */

import type { FastifyInstance } from 'fastify'
import { ROLLOUTS, VALUES } from '../../rollout/records.ts'
import { cleanPath } from '../../store/tree/path.ts'
import { demandQuorumRead } from '../access/change-records.ts'
import { type Denial, rejectionOf } from '../access/permit.ts'
import { causeOf } from '../keys/reply.ts'
import type { WriteAnswer } from '../ports.ts'
import type { RouteContext } from '../routing/context.ts'
import { HttpError } from '../routing/errors.ts'
import { closedObject, errorResponses, responseOf, TEXT } from '../routing/schema.ts'
import { purgeRollouts } from './purge-rollouts.ts'

const schema = {
  tags: ['auth'],
  operationId: 'purgeHistory',
  summary: 'Remove the old values of a key from the history',
  body: {
    title: 'PurgeRequest',
    ...closedObject({ key: { ...TEXT, pattern: '^/', $comment: 'must begin with a slash' } }, 'key'),
  },
  response: {
    200: responseOf('The history has no change of it up to this index.', ['Purged']),
    ...errorResponses('Refusal', 400, 401, 409, 413, 500, 503),
  },
}

export async function purgeRoutes(app: FastifyInstance, context: RouteContext): Promise<void> {
  const { member, audit } = context
  const config = { access: 'root', bodyBytesMax: 32 * 1024 } as const
  app.post<{ Body: { key: string } }>('/muster/v1/purge', { schema, config }, async (request) => {
    const { permit } = request
    const key = cleanPath(request.body.key)
    await demandQuorumRead(permit)
    const rollouts = await purgeRollouts(context, permit, key)
    const purge = (path: string) =>
      new Promise<WriteAnswer | Denial>((done) => permit.write({ kind: 'purge', key: path }, done, false))
    const answers = await Promise.all([purge(VALUES), purge(ROLLOUTS), purge(key)])
    const answer = answers.find(({ ok }) => !ok) ?? answers[2]
    audit.action(request.caller, 'history.purged', { key }, answer.ok)
    if ('denied' in answer) throw rejectionOf(answer)
    if ('condition' in answer) throw new HttpError(500, causeOf(answer))
    const { tree, storeIndex } = member.store
    return {
      key,
      index: answer.ok ? answer.event.index : storeIndex,
      exists: tree.find(key) !== undefined,
      ...(rollouts.length > 0 && { rollouts }),
    }
  })
}
