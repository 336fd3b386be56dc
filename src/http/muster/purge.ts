/**
 * `POST /muster/v1/purge`: removes a key's past changes from the history. Restricted to root, since it erases the record of who changed
 * what.
 */

import type { FastifyInstance } from 'fastify'
import { ROLLOUTS_DIR, VALUES_DIR } from '../../rollout/records.ts'
import { cleanPath } from '../../store/tree/path.ts'
import { quorumReadOrThrow } from '../access/change-records.ts'
import { type AccessDenial, rejectionOf } from '../access/permit.ts'
import { causeOf } from '../keys/responses.ts'
import type { ClusterWriteResult } from '../ports.ts'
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
    await quorumReadOrThrow(permit)
    const rollouts = await purgeRollouts(context, permit, key)
    const purge = (path: string) =>
      new Promise<ClusterWriteResult | AccessDenial>((done) => permit.write({ kind: 'purge', key: path }, done, false))
    const results = await Promise.all([purge(VALUES_DIR), purge(ROLLOUTS_DIR), purge(key)])
    const result = results.find(({ ok }) => !ok) ?? results[2]
    audit.recordAction(request.caller, 'history.purged', { key }, result.ok)
    if ('denied' in result) throw rejectionOf(result)
    if ('condition' in result) throw new HttpError(500, causeOf(result))
    const { tree, storeIndex } = member.store
    return {
      key,
      index: result.ok ? result.event.index : storeIndex,
      exists: tree.find(key) !== undefined,
      ...(rollouts.length > 0 && { rollouts }),
    }
  })
}
