/**
 * `/v2/auth`: users, roles, and turning auth on and off.
 *
 * Owns: paths, methods, statuses and headers. Leaves to others: who may (guard), bodies (auth-json), what a change comes to (auth/).
 */

import type { FastifyInstance, FastifyReply, FastifyRequest } from 'fastify'
import type { ChangeRequest } from '../../auth/administration.ts'
import { decideDisable, decideEnable } from '../../auth/enable.ts'
import type { Role } from '../../auth/records.ts'
import { decideRoleDelete, decideRolePut } from '../../auth/roles.ts'
import { decideUserDelete, decideUserPut } from '../../auth/users.ts'
import { changeRecords } from '../access/change-records.ts'
import { SharedLimit } from '../clients/shared-limit.ts'
import { type Pieces, sendPieces } from '../keys/pieces.ts'
import { emptyForm, readPairs } from '../request/form.ts'
import { decodeUtf8 } from '../request/text.ts'
import { JSON_TYPE } from '../response/send.ts'
import type { RouteContext } from '../routing/context.ts'
import { bodyOf, FOR_ANYONE, FOR_ROOT, queryOf } from '../routing/declarations.ts'
import { HttpError, rewordRejections } from '../routing/errors.ts'
import { markStaleReads, replyNotAllowed, replyNotFound, stream } from '../routing/reply.ts'
import { decodeRole, decodeUser, renderRole, renderUser, rolesPieces, userPieces, usersPieces } from './auth-json.ts'

/** Bytes of a body. A longer one is refused with 413; etcd reads any. */
const BODY_BYTES_MAX = 1024 * 1024
/** Bytes of all such bodies being received at a time. One more is refused with 503. */
const BODIES_BYTES_MAX = 16 * 1024 * 1024
/** Users and roles with all that they hold may make long answers. So many of them at a time; one more is refused with 503. */
const LISTINGS_MAX = 16

interface Named {
  Params: { readonly name: string }
}

export async function authRoutes(app: FastifyInstance, context: RouteContext): Promise<void> {
  const { member, guard, slices, limits } = context
  const { records } = guard
  const config = { access: 'root', bodyBytesMax: BODY_BYTES_MAX, budget: new SharedLimit(BODIES_BYTES_MAX) } as const
  const listings = new SharedLimit(LISTINGS_MAX)
  const list = (reply: FastifyReply, pieces: Pieces): void => {
    checkQuery(reply.request)
    if (!listings.take(reply.request.socket)) throw new HttpError(503, 'too many listings of users and roles at a time')
    const pairs = ['Content-Type', JSON_TYPE, 'X-Etcd-Cluster-Id', member.clusterId]
    const options = { pairs, slices, stallMsMax: limits.stallMsMax, isSmall: false }
    stream(reply, (response) => {
      const holds = guard.streams.track(response, reply.request.permit)
      sendPieces(response, whileAuthorized(pieces, holds), options, () => listings.give(reply.request.socket))
    })
  }
  const change = (
    reply: FastifyReply,
    decide: ChangeRequest['decide'],
    hash?: ChangeRequest['hash'],
  ): Promise<string> => changeAsRoot(context, reply, { decide, hash })
  const roleNamed = (name: string): Role => records.role(name) ?? missing('Role', name)

  answerAsEtcd(app, member.clusterId)
  markStaleReads(app, member)
  app.get('/enable', FOR_ANYONE, () => ({ enabled: guard.enabled }))
  app.put('/enable', FOR_ROOT, (_, reply) => change(reply, () => decideEnable(records)))
  app.delete('/enable', FOR_ROOT, (_, reply) => change(reply, () => decideDisable(records, context.enforceLogin)))

  for (const slash of ['', '/']) {
    app.get(`/users${slash}`, FOR_ROOT, (_, reply) => list(reply, usersPieces(records)))
    app.get<Named>(`/users/:name${slash}`, FOR_ROOT, (request, reply) => {
      const user = records.user(request.params.name) ?? missing('User', request.params.name)
      checkQuery(request)
      list(reply, lineOf(userPieces(user, (user.roles ?? []).map(roleNamed))))
    })
    app.put<Named>(`/users/:name${slash}`, { config }, (request, reply) => {
      const input = decoded(request, decodeUser)
      const address = request.socket.remoteAddress ?? ''
      const hash: ChangeRequest['hash'] =
        input.password === '' ? undefined : (done) => guard.logins.hash(input.password, address, done)
      const prevExist = prevExistOf(request)
      return change(reply, (made) => decideUserPut(records, request.params.name, input, made, prevExist), hash)
    })
    app.delete<Named>(`/users/:name${slash}`, FOR_ROOT, ({ params }, reply) =>
      change(reply, () => decideUserDelete(records, params.name)),
    )

    app.get(`/roles${slash}`, FOR_ROOT, (_, reply) => list(reply, rolesPieces(records)))
    app.get<Named>(`/roles/:name${slash}`, FOR_ROOT, ({ params }) => `${renderRole(roleNamed(params.name))}\n`)
    app.put<Named>(`/roles/:name${slash}`, { config }, (request, reply) => {
      const input = decoded(request, decodeRole)
      return change(reply, () => decideRolePut(records, request.params.name, input))
    })
    app.delete<Named>(`/roles/:name${slash}`, FOR_ROOT, ({ params }, reply) =>
      change(reply, () => decideRoleDelete(records, params.name)),
    )
  }
}

function answerAsEtcd(app: FastifyInstance, clusterId: string): void {
  // The router takes `/users/` for a user without a name.
  app.addHook<Named>('onRequest', ({ params }, reply, done) =>
    params.name === '' ? replyNotAllowed(reply, ['GET']) : done(),
  )
  // Only those who were admitted see the cluster's id.
  app.addHook('preParsing', async (request, reply) => {
    if (!request.is404) reply.type(JSON_TYPE).header('x-etcd-cluster-id', clusterId)
  })
  app.setNotFoundHandler(({ url }, reply) => {
    if (/^\/v2\/auth\/(users|roles)\//.test(url)) throw new HttpError(400, 'Invalid path')
    replyNotFound(reply)
  })
  rewordRejections(app, ({ reason, status }) => {
    if (reason === 'bodyBytesMax') return new HttpError(status, 'auth: The request body is too large')
    return reason === 'bodiesBytesMax' ? new HttpError(status, 'auth: Too many request bodies at a time') : undefined
  })
}

/** @returns the body of the answer. */
async function changeAsRoot(context: RouteContext, reply: FastifyReply, change: ChangeRequest): Promise<string> {
  const end = await changeRecords(context, reply.request, change)
  if (end === 'failed') throw new HttpError(500, 'Internal Server Error')
  if (end.kind === 'refused') throw new HttpError(end.status, end.message)
  reply.code(end.status)
  if (end.shown === undefined) return ''
  return `${'user' in end.shown ? renderUser(end.shown.user) : renderRole(end.shown.role)}\n`
}

function decoded<T>(request: FastifyRequest, decode: (text: string) => T | undefined): T {
  const input = decode(decodeUtf8(bodyOf(request)))
  if (input === undefined) throw new HttpError(400, 'Invalid JSON in request body.')
  return input
}

function prevExistOf(request: FastifyRequest): boolean | undefined {
  const text = new URLSearchParams(queryOf(request)).get('prevExist')
  if (text !== null && text !== 'true' && text !== 'false') throw new HttpError(400, 'prevExist must be true or false')
  return text === null ? undefined : text === 'true'
}

/** etcd reads the query when it lists, needs nothing of it, and gives up where it cannot. */
function checkQuery(request: FastifyRequest): void {
  if (readPairs(queryOf(request), emptyForm()) !== undefined) throw new HttpError(500, 'Internal Server Error')
}

function missing(kind: 'User' | 'Role', name: string): never {
  throw new HttpError(404, `auth: ${kind} ${name} does not exist.`)
}

/** Each record is read when its turn comes, which may be after a revocation. @param holds Closes the connection when it returns false. */
function* whileAuthorized(pieces: Pieces, holds: () => boolean): Pieces {
  while (holds()) {
    const next = pieces.next()
    if (next.done === true) return next.value
    yield next.value
  }
  return ''
}

function* lineOf(pieces: Pieces): Pieces {
  return `${yield* pieces}\n`
}
