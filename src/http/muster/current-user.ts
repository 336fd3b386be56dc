/**
 * `/muster/v1/user`: shows callers their own user and roles, and lets them change their password.
 *
 * etcd has no equivalent: it shows users nothing about themselves, and gives the same error for a wrong password and a missing permission.
 */

import type { FastifyInstance } from 'fastify'
import type { ChangeRequest } from '../../auth/administration.ts'
import { decideUserPut } from '../../auth/users.ts'
import { changeAuthRecords, throwIfRejected } from '../access/change-records.ts'
import type { RouteContext } from '../routing/context.ts'
import { HttpError } from '../routing/errors.ts'
import { markStaleReads } from '../routing/reply.ts'
import { closedObject, errorResponses, responseOf, TEXT } from '../routing/schema.ts'
import { tokenJson } from './access-routes.ts'

const schema = {
  tags: ['auth'],
  operationId: 'getCurrentUser',
  summary: 'Show who you are logged in as',
  response: { 200: responseOf('Your user and its roles.', ['CurrentUser']), ...errorResponses('Refusal', 401, 503) },
}

const PASSWORD = {
  tags: ['auth'],
  operationId: 'changeOwnPassword',
  summary: 'Change your own password',
  body: {
    title: 'PasswordChange',
    ...closedObject({ password: { ...TEXT, minLength: 1, $comment: 'must not be empty' } }, 'password'),
  },
  response: {
    200: responseOf('The new password takes effect immediately.', ['Message']),
    ...errorResponses('Refusal', 400, 401, 403, 409, 413, 500, 503),
  },
}

export async function currentUserRoutes(app: FastifyInstance, context: RouteContext): Promise<void> {
  const { guard } = context
  markStaleReads(app, context.member)
  app.get('/muster/v1/user', { schema, config: { access: 'user', bodyBytesMax: 0 } }, ({ caller: { user, token } }) => {
    if (user === undefined) return { enabled: false }
    return {
      enabled: true,
      user: user.user,
      roles: (user.roles ?? []).flatMap((name) => guard.records.role(name) ?? []),
      token: token && tokenJson(token),
    }
  })

  const config = { access: 'user', bodyBytesMax: 4096 } as const
  app.put<{ Body: { password: string } }>('/muster/v1/user/password', { schema: PASSWORD, config }, async (request) => {
    const { caller, body } = request
    const user = caller.user?.user
    if (user === undefined) throw new HttpError(409, 'authentication is disabled, so nobody is logged in')
    // A password set with a token or a certificate would outlive the revocation of that credential.
    if (caller.token !== undefined || !request.headers.authorization)
      throw new HttpError(403, 'log in with your present password to change it')
    const input = { user, password: body.password, roles: null, grant: null, revoke: null }
    const change: ChangeRequest = {
      decide: (hash) => decideUserPut(guard.records, user, input, hash),
      hash: (done) => guard.logins.hash(body.password, caller.address, done),
    }
    throwIfRejected(await changeAuthRecords(context, request, change))
    return { message: 'the password was changed' }
  })
}
