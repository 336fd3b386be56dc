/**
 * `/mod/v2/lock/KEY` and `/mod/v2/leader/KEY` of etcd 0.4.
 *
 * Owns: parameters and answers. A leader is who holds the lock of that key, by its name. Leaves to others: locks (`locks.ts`).
 */

import type { FastifyInstance, FastifyReply, FastifyRequest } from 'fastify'
import { ErrorCode } from '../../../api.ts'
import { cleanPath } from '../../../store/tree/path.ts'
import type { Permit } from '../../access/permit.ts'
import type { Peer } from '../../clients/client-table.ts'
import { endWithClient } from '../../connections/half-close.ts'
import { exceededKeyLimit } from '../../keys/key-limits.ts'
import { Refused } from '../../keys/refused.ts'
import { deniedAnswer, overloadAnswer, refusedAnswer } from '../../keys/reply.ts'
import { bodyType } from '../../request/media-type.ts'
import { decodeUtf8 } from '../../request/text.ts'
import type { RouteContext } from '../../routing/context.ts'
import { bodyOf, queryOf, receiveBody, wildcardOf } from '../../routing/declarations.ts'
import { replyNotFound, replyWith } from '../../routing/reply.ts'
import { LOCKS, type LockAnswer, Locks } from './locks.ts'

/** Bytes of a form: a value and some numbers. */
const FORM_BYTES_MAX = 1024 * 1024

/** One request that is being served. */
interface Call {
  readonly directory: string
  readonly form: URLSearchParams
  readonly gone: AbortSignal
  readonly onQueued: () => void
  readonly permit: Permit
  readonly peer: Peer
}

/** A parameter is wrong. */
interface Wrong {
  readonly code: ErrorCode
  readonly cause: string
}

type Serve = (call: Call) => Promise<LockAnswer> | Wrong

export async function moduleRoutes(app: FastifyInstance, context: RouteContext): Promise<void> {
  const { member } = context
  const locks = new Locks(member, context.share('locksMax'))
  // Read in a hook, because fastify parses no body of a GET. A body that is too long for a form counts for nothing.
  app.addContentTypeParser('*', (_request, _payload, done) => done(null))
  app.addHook('preValidation', (request, _reply, done) => {
    receiveBody(request, context.budget, (_error, body) => {
      request.body = body
      done()
    })
  })
  module(app, '/mod/v2/lock', context, {
    GET: ({ directory, form, permit }) => {
      const field = form.get('field') || 'value'
      if (field !== 'index' && field !== 'value') return { code: ErrorCode.invalidField, cause: 'Get' }
      return locks.holder(directory, field, permit)
    },
    POST: (call) => acquire(locks, call, call.form.get('value') ?? ''),
    PUT: ({ directory, form, permit }) => {
      const ttlSeconds = wholeNumber(form.get('ttl'))
      if (ttlSeconds === undefined) return { code: ErrorCode.ttlNotNumber, cause: 'Renew' }
      const { index, value } = placeOf(form)
      if (index === '' && value === '') return { code: ErrorCode.indexOrValueRequired, cause: 'Renew' }
      return locks.renew(directory, index, value, ttlSeconds, permit)
    },
    DELETE: ({ directory, form, permit }) => {
      const { index, value } = placeOf(form)
      if (index === '' && value === '') return { code: ErrorCode.indexOrValueRequired, cause: 'Release' }
      if (index !== '' && value !== '') return { code: ErrorCode.indexAndValue, cause: 'Release' }
      return locks.release(directory, index, value, permit)
    },
  })
  module(app, '/mod/v2/leader', context, {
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
  { directory, form, gone, onQueued, permit, peer }: Call,
  value: string,
): Promise<LockAnswer> | Wrong {
  const timeout = form.get('timeout') ?? ''
  const timeoutSeconds = wholeNumber(timeout)
  if (timeout !== '' && timeoutSeconds === undefined) return { code: ErrorCode.timeoutNotNumber, cause: 'Acquire' }
  const ttlSeconds = wholeNumber(form.get('ttl'))
  if (ttlSeconds === undefined) return { code: ErrorCode.ttlNotNumber, cause: 'Acquire' }
  const waitMsMax = timeoutSeconds === undefined ? undefined : timeoutSeconds * 1000
  return locks.acquire({ directory, value, ttlSeconds, waitMsMax, gone, onQueued, permit, peer })
}

function module(
  app: FastifyInstance,
  prefix: string,
  { member, limits, closing, guard }: RouteContext,
  methods: Readonly<Record<string, Serve>>,
): void {
  for (const [method, serve] of Object.entries(methods)) {
    const handler = async (request: FastifyRequest, reply: FastifyReply): Promise<void> => {
      const key = cleanPath(`/${wildcardOf(request)}`)
      if (key === '/') return replyNotFound(reply)
      const directory = LOCKS + key
      const refusal = exceededKeyLimit('POST', directory, limits)
      if (refusal !== undefined) throw new Refused(refusal.code, refusal.cause)
      // A lock is keys like others: whoever may not write them may not take it.
      const question = { key: directory, write: method !== 'GET', recursive: false }
      const permit = guard.permit(
        request.caller.may(question) ? request.caller : await guard.reconsider(request.caller),
      )
      if (request.socket.destroyed) return
      if (!permit.require((caller) => caller.may(question)))
        return replyWith(reply, deniedAnswer(member, permit.caller))
      const client = new AbortController()
      reply.raw.on('close', () => client.abort())
      // A client that has gone must not get a lock. A leader's PUT also renews, so it ends with its client only if it has to wait.
      if (method === 'POST') endWithClient(reply.raw)
      const gone = AbortSignal.any([client.signal, closing])
      const answer = await serve({
        directory,
        form: formOf(request),
        permit,
        peer: request.socket,
        gone,
        onQueued: () => {
          endWithClient(reply.raw)
          guard.streams.track(reply.raw, permit)
        },
      })
      if ('code' in answer) throw new Refused(answer.code, answer.cause)
      if (answer.kind === 'done') reply.send(answer.text)
      else if (answer.kind === 'lost') reply.code(500).send(`${answer.why}\n`)
      else
        replyWith(
          reply,
          answer.kind === 'full' ? overloadAnswer(member, answer.limit) : refusedAnswer(member, answer.answer),
        )
    }
    app.route({ method, url: `${prefix}/*`, config: { access: 'perKey', bodyBytesMax: FORM_BYTES_MAX }, handler })
  }
}

/** The parameters of body and query; the body's first. */
function formOf(request: FastifyRequest): URLSearchParams {
  const isForm = bodyType(request.raw.headers['content-type'] ?? '') === 'form'
  return new URLSearchParams(`${isForm ? decodeUtf8(bodyOf(request)) : ''}&${queryOf(request)}`)
}

function placeOf(form: URLSearchParams): { readonly index: string; readonly value: string } {
  return { index: form.get('index') ?? '', value: form.get('value') ?? '' }
}

/** Seconds, of which none are meant to be more than some thirty years. */
function wholeNumber(text: string | null): number | undefined {
  return text !== null && /^\d{1,9}$/.test(text) ? Number(text) : undefined
}
