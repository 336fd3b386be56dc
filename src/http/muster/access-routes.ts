/**
 * `/muster/v1/tokens` and `/muster/v1/access`: manage tokens, and set many users and roles at once.
 *
 * These changes run one at a time, because concurrent ones would conflict and retry until most of them failed. `auth/tokens.ts` and
 * `auth/declared.ts` decide the changes.
 */

import type { FastifyInstance, FastifyRequest } from 'fastify'
import type { AccessChangeJson, TokenJson } from '../../api.ts'
import { type AuthDecision, refuse } from '../../auth/decision.ts'
import { type DeclaredAccess, decideDeclaredAccess } from '../../auth/declared.ts'
import { differencesOf } from '../../auth/differences.ts'
import type { Token } from '../../auth/records.ts'
import { hashToken, newToken, tokenIdOf } from '../../auth/token-text.ts'
import { decideTokenAdd, decideTokenRevoke } from '../../auth/tokens.ts'
import { changeAuthRecords, quorumReadOrThrow, throwIfRejected } from '../access/change-records.ts'
import { SharedLimit } from '../clients/shared-limit.ts'
import { jsonTime } from '../keys/json.ts'
import type { RouteContext } from '../routing/context.ts'
import { FOR_ROOT } from '../routing/declarations.ts'
import { HttpError } from '../routing/errors.ts'
import { ACCESS, ADD_TOKEN, LIST_TOKENS, REVOKE_TOKEN } from './access-schemas.ts'

/** The most queued changes. Further requests are refused with 503. */
const WAITING_MAX = 256
const FOR_TOKEN = { access: 'root', bodyBytesMax: 4096 } as const
const FOR_ACCESS = { access: 'root', bodyBytesMax: 4 * 1024 * 1024 } as const

interface TokenBody {
  readonly user: string
  readonly ttl?: number
  readonly note?: string
}

interface AccessBody extends DeclaredAccess {
  readonly dryRun: boolean
  readonly prevIndex?: number
}

export function tokenJson({ id, user, createdMs, expiresMs, note }: Token): TokenJson {
  return {
    id,
    user,
    created: jsonTime(createdMs),
    expiration: expiresMs === undefined ? undefined : jsonTime(expiresMs),
    note,
  }
}

export async function accessRoutes(app: FastifyInstance, context: RouteContext): Promise<void> {
  const { member, guard } = context
  const { records } = guard
  const queueLimit = new SharedLimit(WAITING_MAX)
  let last: Promise<unknown> = Promise.resolve()
  const change = async (request: FastifyRequest, decide: () => AuthDecision): Promise<void> => {
    if (!queueLimit.tryAcquire(request.socket))
      throw new HttpError(503, 'too many changes of access are waiting: try again shortly')
    const queued = last.then(async () => {
      if (request.socket.destroyed) throw new HttpError(408, 'the client has gone')
      throwIfRejected(await changeAuthRecords(context, request, { decide, needsAccessCommand: true }))
    })
    last = queued.catch(() => {})
    await queued.finally(() => queueLimit.release(request.socket))
  }

  app.get<{ Querystring: { user?: string } }>(
    '/muster/v1/tokens',
    { ...FOR_ROOT, schema: LIST_TOKENS },
    async (request) => {
      await quorumReadOrThrow(request.permit)
      const { user } = request.query
      const tokens = records.tokens().filter((token) => user === undefined || token.user === user)
      return { tokens: tokens.sort((one, other) => one.createdMs - other.createdMs).map(tokenJson) }
    },
  )

  app.post<{ Body: TokenBody }>(
    '/muster/v1/tokens',
    { config: FOR_TOKEN, schema: ADD_TOKEN },
    async (request, reply) => {
      const { user, ttl, note } = request.body
      const text = newToken()
      const hash = hashToken(text)
      const createdMs = member.wallNowMs()
      const token = { id: tokenIdOf(hash), user, hash, createdMs, expiresMs: ttl && createdMs + ttl * 1000, note }
      await change(request, () => decideTokenAdd(records, token))
      reply.code(201).header('cache-control', 'no-store')
      return { ...tokenJson(token), token: text }
    },
  )

  app.delete<{ Params: { id: string } }>(
    '/muster/v1/tokens/:id',
    { ...FOR_ROOT, schema: REVOKE_TOKEN },
    async (request) => {
      const { id } = request.params
      await quorumReadOrThrow(request.permit)
      const token = records.token(id)
      const decide = (): AuthDecision => decideTokenRevoke(records, id, member.wallNowMs())
      // An unknown token id must not write a log entry, which could raise the cluster's feature level.
      if (token === undefined) throwIfRejected(decide())
      await change(request, decide)
      return tokenJson(token as Token)
    },
  )

  app.post<{ Body: AccessBody }>('/muster/v1/access', { config: FOR_ACCESS, schema: ACCESS }, async (request) => {
    const { body } = request
    let changes: readonly AccessChangeJson[] = []
    const decide = (): AuthDecision => {
      if (body.prevIndex !== undefined && body.prevIndex !== records.index) {
        return refuse(412, 'users, roles or tokens have changed since prevIndex, and nothing was written')
      }
      const decision = decideDeclaredAccess(records, body, request.caller.user?.user)
      if (decision.kind === 'change') changes = differencesOf(records, decision.puts)
      return decision
    }
    await quorumReadOrThrow(request.permit)
    throwIfRejected(decide())
    if (!body.dryRun && changes.length > 0) await change(request, decide)
    return { index: records.index, changes }
  })
}
