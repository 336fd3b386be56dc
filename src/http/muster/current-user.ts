/**
 * `/muster/v1/user`: as whom this member takes whoever asks, and what that user may do. Ours: etcd tells a user nothing of itself, and
 * answers a wrong password as it answers a missing right.
 */

import type { FastifyInstance } from 'fastify'
import type { RouteContext } from '../routing/context.ts'
import { errorResponses, responseOf } from '../routing/schema.ts'

const schema = {
  tags: ['auth'],
  operationId: 'getCurrentUser',
  summary: 'Show who you are logged in as',
  response: { 200: responseOf('Your user and its roles.', ['CurrentUser']), ...errorResponses('Refusal', 401, 503) },
}

export async function currentUserRoutes(app: FastifyInstance, { guard }: RouteContext): Promise<void> {
  app.get('/muster/v1/user', { schema, config: { access: 'user', bodyBytesMax: 0 } }, ({ caller: { user } }) => {
    if (user === undefined) return { enabled: false }
    return {
      enabled: true,
      user: user.user,
      roles: (user.roles ?? []).flatMap((name) => guard.records.role(name) ?? []),
    }
  })
}
