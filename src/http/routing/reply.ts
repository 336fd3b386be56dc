/** Helpers for routes that need more control over the response than returning a value gives. */

import { AssertionError } from 'node:assert'
import type { ServerResponse } from 'node:http'
import type { FastifyInstance, FastifyReply } from 'fastify'
import { hasBody } from '../../platform/has-body.ts'
import { type BufferedResponse, STALE_HEADER } from '../keys/responses.ts'
import type { MemberPort } from '../ports.ts'
import { failRequest } from '../response/internal-errors.ts'
import { NOT_FOUND, sendAndClose, TEXT_HEADERS } from '../response/send.ts'

export function addHeaders(reply: FastifyReply, headers: BufferedResponse['headers']): void {
  for (let at = 0; at < headers.length; at += 2) reply.header(headers[at] as string, headers[at + 1])
}

/** Adds the staleness header to a plugin's GET responses. For plugins that read this member's local data. */
export function markStaleReads(app: FastifyInstance, member: MemberPort): void {
  app.addHook('preHandler', ({ method }, { raw }, done) => {
    if (method === 'GET' && member.freshness.isStale) raw.setHeader(STALE_HEADER, member.freshness.ageMs)
    done()
  })
}

export function replyWith(reply: FastifyReply, { status, headers, body }: BufferedResponse): void {
  addHeaders(reply, headers)
  reply.code(status).send(body)
}

/**
 * Sends an error. If the connection closes afterwards, the rest of the request body is still received, or the client could lose the
 * response.
 */
export function replyWithError(reply: FastifyReply, result: BufferedResponse): void {
  const closesConnection = reply.hasHeader('connection') || !reply.raw.shouldKeepAlive
  if (!closesConnection || !hasBody(reply.request.raw) || reply.request.body !== undefined)
    return replyWith(reply, result)
  const keptHeaders = ['X-Etcd-Cluster-Id', 'X-Muster-Denial'].filter(
    (name) => reply.hasHeader(name) && !result.headers.includes(name),
  )
  const headers = [...result.headers, ...keptHeaders.flatMap((name) => [name, `${reply.getHeader(name)}`])]
  withRawResponse(reply, (response) => sendAndClose(response, result.status, headers, result.body))
}

export function replyNotFound(reply: FastifyReply, advice = ''): void {
  replyWith(reply, { status: 404, headers: TEXT_HEADERS, body: NOT_FOUND + advice })
}

export function replyNotAllowed(reply: FastifyReply, allowed: readonly string[]): void {
  if (allowed.length > 0) reply.header('allow', allowed.join(','))
  replyWith(reply, { status: 405, headers: TEXT_HEADERS, body: 'Method Not Allowed\n' })
}

/** Takes the raw response over from fastify, so that it can be written directly. */
export function withRawResponse(reply: FastifyReply, write: (response: ServerResponse) => void): void {
  try {
    write(reply.hijack().raw)
  } catch (error) {
    failReply(reply, error)
  }
}

/** Ends a request whose code threw. A failed assertion has to end the process, so it is thrown where fastify cannot catch it. */
export function failReply(reply: FastifyReply, error: unknown): void {
  const { raw } = reply.hijack()
  if (error instanceof AssertionError) process.nextTick(failRequest, raw, error)
  else failRequest(raw, error)
}
