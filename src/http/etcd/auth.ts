/**
 * The routes of `/v2/auth`: users, roles, and enabling and disabling authentication.
 *
 * `auth-json.ts` handles the bodies, and `auth/` decides the changes.
 */

import type { FastifyInstance, FastifyReply, FastifyRequest } from 'fastify'
import type { ChangeRequest } from '../../auth/administration.ts'
import { decideDisable, decideEnable } from '../../auth/enable.ts'
import type { Role } from '../../auth/records.ts'
import { decideRoleDelete, decideRolePut } from '../../auth/roles.ts'
import { decideUserDelete, decideUserPut } from '../../auth/users.ts'
import { changeAuthRecords } from '../access/change-records.ts'
import { SharedLimit } from '../clients/shared-limit.ts'
import { type Chunks, sendChunks } from '../keys/chunks.ts'
import { emptyForm, readPairs } from '../request/form.ts'
import { decodeUtf8 } from '../request/text.ts'
import { JSON_TYPE } from '../response/send.ts'
import type { RouteContext } from '../routing/context.ts'
import { bodyOf, FOR_ANYONE, FOR_ROOT, queryOf } from '../routing/declarations.ts'
import { HttpError, translateRejections } from '../routing/errors.ts'
import { markStaleReads, replyNotAllowed, replyNotFound, withRawResponse } from '../routing/reply.ts'
import {
  decodeRole,
  decodeUser,
  renderRole,
  renderUser,
  roleListChunks,
  userChunks,
  userListChunks,
} from './auth-json.ts'

/** A larger body is refused with 413. etcd has no such limit. */
const BODY_BYTES_MAX = 1024 * 1024
/** The total size of the bodies being received at a time. Beyond it, requests are refused with 503. */
const BODIES_BYTES_MAX = 16 * 1024 * 1024
/** The most concurrent listings of users and roles, which can be long. Further requests are refused with 503. */
const LISTINGS_MAX = 16

interface NamedRoute {
  Params: { readonly name: string }
}

export async function authRoutes(app: FastifyInstance, context: RouteContext): Promise<void> {
  const { member, guard, slicer, limits } = context
  const { records } = guard
  const config = {
    access: 'root',
    bodyBytesMax: BODY_BYTES_MAX,
    bodyBudget: new SharedLimit(BODIES_BYTES_MAX),
  } as const
  const listings = new SharedLimit(LISTINGS_MAX)
  const list = (reply: FastifyReply, chunks: Chunks): void => {
    checkQuery(reply.request)
    if (!listings.tryAcquire(reply.request.socket))
      throw new HttpError(503, 'too many listings of users and roles at a time')
    const headers = ['Content-Type', JSON_TYPE, 'X-Etcd-Cluster-Id', member.clusterId]
    const options = { headers, slicer, stallMsMax: limits.stallMsMax, mayStartNow: false }
    withRawResponse(reply, (response) => {
      const checkAccess = guard.streams.track(response, reply.request.permit)
      sendChunks(response, whileAuthorized(chunks, checkAccess), options, () => listings.release(reply.request.socket))
    })
  }
  const change = (
    reply: FastifyReply,
    decide: ChangeRequest['decide'],
    hash?: ChangeRequest['hash'],
  ): Promise<string> => changeAsRoot(context, reply, { decide, hash })
  const roleNamed = (name: string): Role => records.role(name) ?? throwNotFound('Role', name)

  addEtcdHooks(app, member.clusterId)
  markStaleReads(app, member)
  app.get('/enable', FOR_ANYONE, () => ({ enabled: guard.enabled }))
  app.put('/enable', FOR_ROOT, (_, reply) => change(reply, () => decideEnable(records)))
  app.delete('/enable', FOR_ROOT, (_, reply) => change(reply, () => decideDisable(records, context.enforceLogin)))

  for (const slash of ['', '/']) {
    app.get(`/users${slash}`, FOR_ROOT, (_, reply) => list(reply, userListChunks(records)))
    app.get<NamedRoute>(`/users/:name${slash}`, FOR_ROOT, (request, reply) => {
      const user = records.user(request.params.name) ?? throwNotFound('User', request.params.name)
      checkQuery(request)
      list(reply, withNewline(userChunks(user, (user.roles ?? []).map(roleNamed))))
    })
    app.put<NamedRoute>(`/users/:name${slash}`, { config }, (request, reply) => {
      const input = decodeBody(request, decodeUser)
      const address = request.socket.remoteAddress ?? ''
      const hash: ChangeRequest['hash'] =
        input.password === '' ? undefined : (done) => guard.logins.hash(input.password, address, done)
      const prevExist = prevExistOf(request)
      return change(reply, (newHash) => decideUserPut(records, request.params.name, input, newHash, prevExist), hash)
    })
    app.delete<NamedRoute>(`/users/:name${slash}`, FOR_ROOT, ({ params }, reply) =>
      change(reply, () => decideUserDelete(records, params.name)),
    )

    app.get(`/roles${slash}`, FOR_ROOT, (_, reply) => list(reply, roleListChunks(records)))
    app.get<NamedRoute>(`/roles/:name${slash}`, FOR_ROOT, ({ params }) => `${renderRole(roleNamed(params.name))}\n`)
    app.put<NamedRoute>(`/roles/:name${slash}`, { config }, (request, reply) => {
      const input = decodeBody(request, decodeRole)
      return change(reply, () => decideRolePut(records, request.params.name, input))
    })
    app.delete<NamedRoute>(`/roles/:name${slash}`, FOR_ROOT, ({ params }, reply) =>
      change(reply, () => decideRoleDelete(records, params.name)),
    )
  }
}

function addEtcdHooks(app: FastifyInstance, clusterId: string): void {
  // The router matches `/users/` as a user with an empty name.
  app.addHook<NamedRoute>('onRequest', ({ params }, reply, done) =>
    params.name === '' ? replyNotAllowed(reply, ['GET']) : done(),
  )
  // Only authorized callers see the cluster id.
  app.addHook('preParsing', async (request, reply) => {
    if (!request.is404) reply.type(JSON_TYPE).header('x-etcd-cluster-id', clusterId)
  })
  app.setNotFoundHandler(({ url }, reply) => {
    if (/^\/v2\/auth\/(users|roles)\//.test(url)) throw new HttpError(400, 'Invalid path')
    replyNotFound(reply)
  })
  translateRejections(app, ({ reason, status }) => {
    if (reason === 'bodyBytesMax') return new HttpError(status, 'auth: The request body is too large')
    return reason === 'bodiesBytesMax' ? new HttpError(status, 'auth: Too many request bodies at a time') : undefined
  })
}

/** @returns The response body. */
async function changeAsRoot(context: RouteContext, reply: FastifyReply, change: ChangeRequest): Promise<string> {
  const result = await changeAuthRecords(context, reply.request, change)
  if (result === 'failed') throw new HttpError(500, 'Internal Server Error')
  if (result.kind === 'refused') throw new HttpError(result.status, result.message)
  reply.code(result.status)
  if (result.responseRecord === undefined) return ''
  return `${'user' in result.responseRecord ? renderUser(result.responseRecord.user) : renderRole(result.responseRecord.role)}\n`
}

function decodeBody<T>(request: FastifyRequest, decode: (text: string) => T | undefined): T {
  const input = decode(decodeUtf8(bodyOf(request)))
  if (input === undefined) throw new HttpError(400, 'Invalid JSON in request body.')
  return input
}

function prevExistOf(request: FastifyRequest): boolean | undefined {
  const text = new URLSearchParams(queryOf(request)).get('prevExist')
  if (text !== null && text !== 'true' && text !== 'false') throw new HttpError(400, 'prevExist must be true or false')
  return text === null ? undefined : text === 'true'
}

/** etcd parses the query of a listing without using it, and fails if it is malformed. */
function checkQuery(request: FastifyRequest): void {
  if (readPairs(queryOf(request), emptyForm()) !== undefined) throw new HttpError(500, 'Internal Server Error')
}

function throwNotFound(kind: 'User' | 'Role', name: string): never {
  throw new HttpError(404, `auth: ${kind} ${name} does not exist.`)
}

/**
 * Checks access before each chunk, because records are read lazily, possibly after a revocation.
 * @param checkAccess Closes the connection when it returns false.
 */
function* whileAuthorized(chunks: Chunks, checkAccess: () => boolean): Chunks {
  while (checkAccess()) {
    const next = chunks.next()
    if (next.done === true) return next.value
    yield next.value
  }
  return ''
}

function* withNewline(chunks: Chunks): Chunks {
  return `${yield* chunks}\n`
}
