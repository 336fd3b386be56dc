/**
 * The routes `/mod/v2/lock/KEY` and `/mod/v2/leader/KEY` of etcd 0.4, on top of `locks.ts`.
 *
 * The leader of a key is the holder of that key's lock, and the lock's value is the leader's name.
 */

import type { FastifyInstance, FastifyReply, FastifyRequest } from 'fastify'
import { ErrorCode } from '../../../api.ts'
import { cleanPath } from '../../../store/tree/path.ts'
import type { Permit } from '../../access/permit.ts'
import type { ClientSocket } from '../../clients/client-table.ts'
import { closeOnClientEnd } from '../../connections/half-close.ts'
import { KeyApiError } from '../../keys/key-api-error.ts'
import { exceededKeyLimit } from '../../keys/key-limits.ts'
import { deniedResponse, failureResponse, overloadResponse } from '../../keys/responses.ts'
import { bodyType } from '../../request/media-type.ts'
import { decodeUtf8 } from '../../request/text.ts'
import type { RouteContext } from '../../routing/context.ts'
import { bodyOf, queryOf, receiveBody, wildcardOf } from '../../routing/declarations.ts'
import { replyNotFound, replyWith } from '../../routing/reply.ts'
import { LOCKS_DIRECTORY, type LockResult, Locks } from './locks.ts'

/** The size limit of a form, which holds a value and a few numbers. */
const FORM_BYTES_MAX = 1024 * 1024

/** One lock or leader request. */
interface LockCall {
  readonly directory: string
  readonly form: URLSearchParams
  readonly signal: AbortSignal
  readonly onQueued: () => void
  readonly permit: Permit
  readonly socket: ClientSocket
}

/** A missing or invalid parameter. */
interface ParameterError {
  readonly code: ErrorCode
  readonly cause: string
}

type LockHandler = (call: LockCall) => Promise<LockResult> | ParameterError

export async function moduleRoutes(app: FastifyInstance, context: RouteContext): Promise<void> {
  const { member } = context
  const locks = new Locks(member, context.createLimit('locksMax'))
  // The body is read in a hook, because fastify does not parse the body of a GET. A body that is too long is ignored.
  app.addContentTypeParser('*', (_request, _payload, done) => done(null))
  app.addHook('preValidation', (request, _reply, done) => {
    receiveBody(request, context.bodyBudget, (_error, body) => {
      request.body = body
      done()
    })
  })
  registerModule(app, '/mod/v2/lock', context, {
    GET: ({ directory, form, permit }) => {
      const field = form.get('field') || 'value'
      if (field !== 'index' && field !== 'value') return { code: ErrorCode.invalidField, cause: 'Get' }
      return locks.holder(directory, field, permit)
    },
    POST: (call) => acquire(locks, call, call.form.get('value') ?? ''),
    PUT: ({ directory, form, permit }) => {
      const ttlSeconds = parseSeconds(form.get('ttl'))
      if (ttlSeconds === undefined) return { code: ErrorCode.ttlNotNumber, cause: 'Renew' }
      const { index, value } = entrySelectorOf(form)
      if (index === '' && value === '') return { code: ErrorCode.indexOrValueRequired, cause: 'Renew' }
      return locks.renew(directory, index, value, ttlSeconds, permit)
    },
    DELETE: ({ directory, form, permit }) => {
      const { index, value } = entrySelectorOf(form)
      if (index === '' && value === '') return { code: ErrorCode.indexOrValueRequired, cause: 'Release' }
      if (index !== '' && value !== '') return { code: ErrorCode.indexAndValue, cause: 'Release' }
      return locks.release(directory, index, value, permit)
    },
  })
  registerModule(app, '/mod/v2/leader', context, {
    GET: ({ directory, permit }) => locks.holder(directory, 'value', permit),
    PUT: (call) => {
      const name = call.form.get('name') ?? ''
      return name === '' ? { code: ErrorCode.nameRequired, cause: 'Set' } : acquire(locks, call, name)
    },
    DELETE: ({ directory, form, permit }) => {
      const name = form.get('name') ?? ''
      return name === ''
        ? { code: ErrorCode.nameRequired, cause: 'Delete' }
        : locks.release(directory, '', name, permit)
    },
  })
}

function acquire(
  locks: Locks,
  { directory, form, signal, onQueued, permit, socket }: LockCall,
  value: string,
): Promise<LockResult> | ParameterError {
  const timeout = form.get('timeout') ?? ''
  const timeoutSeconds = parseSeconds(timeout)
  if (timeout !== '' && timeoutSeconds === undefined) return { code: ErrorCode.timeoutNotNumber, cause: 'Acquire' }
  const ttlSeconds = parseSeconds(form.get('ttl'))
  if (ttlSeconds === undefined) return { code: ErrorCode.ttlNotNumber, cause: 'Acquire' }
  const waitMsMax = timeoutSeconds === undefined ? undefined : timeoutSeconds * 1000
  return locks.acquire({ directory, value, ttlSeconds, waitMsMax, signal, onQueued, permit, socket })
}

function registerModule(
  app: FastifyInstance,
  prefix: string,
  { member, limits, closing, guard }: RouteContext,
  methods: Readonly<Record<string, LockHandler>>,
): void {
  for (const [method, serve] of Object.entries(methods)) {
    const handler = async (request: FastifyRequest, reply: FastifyReply): Promise<void> => {
      const key = cleanPath(`/${wildcardOf(request)}`)
      if (key === '/') return replyNotFound(reply)
      const directory = LOCKS_DIRECTORY + key
      const refusal = exceededKeyLimit('POST', directory, limits)
      if (refusal !== undefined) throw new KeyApiError(refusal.code, refusal.cause)
      // A lock consists of ordinary keys, so taking it requires write permission on them.
      const access = { key: directory, write: method !== 'GET', recursive: false }
      const permit = guard.createPermit(
        request.caller.may(access) ? request.caller : await guard.reidentifyAfterCatchUp(request.caller),
      )
      if (request.socket.destroyed) return
      if (!permit.require((caller) => caller.may(access)))
        return replyWith(reply, deniedResponse(member, permit.caller))
      const disconnect = new AbortController()
      reply.raw.on('close', () => disconnect.abort())
      // A disconnected client must not get a lock. A leader's PUT may also be a renewal, so a half-close ends it only if it has to wait.
      if (method === 'POST') closeOnClientEnd(reply.raw)
      const signal = AbortSignal.any([disconnect.signal, closing])
      const result = await serve({
        directory,
        form: formOf(request),
        permit,
        socket: request.socket,
        signal,
        onQueued: () => {
          closeOnClientEnd(reply.raw)
          guard.streams.track(reply.raw, permit)
        },
      })
      if ('code' in result) throw new KeyApiError(result.code, result.cause)
      if (result.kind === 'done') reply.send(result.text)
      else if (result.kind === 'lost') reply.code(500).send(`${result.why}\n`)
      else
        replyWith(
          reply,
          result.kind === 'full' ? overloadResponse(member, result.limit) : failureResponse(member, result.error),
        )
    }
    app.route({ method, url: `${prefix}/*`, config: { access: 'perKey', bodyBytesMax: FORM_BYTES_MAX }, handler })
  }
}

/** Returns the parameters of the body and the query. Those in the body take precedence. */
function formOf(request: FastifyRequest): URLSearchParams {
  const isForm = bodyType(request.raw.headers['content-type'] ?? '') === 'form'
  return new URLSearchParams(`${isForm ? decodeUtf8(bodyOf(request)) : ''}&${queryOf(request)}`)
}

function entrySelectorOf(form: URLSearchParams): { readonly index: string; readonly value: string } {
  return { index: form.get('index') ?? '', value: form.get('value') ?? '' }
}

/** Accepts up to nine digits, which is about thirty years. */
function parseSeconds(text: string | null): number | undefined {
  return text !== null && /^\d{1,9}$/.test(text) ? Number(text) : undefined
}
