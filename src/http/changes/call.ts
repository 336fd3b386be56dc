/**
 * Wraps one request to the routes of this folder in awaitable steps: quorum read, write, renewal and response.
 *
 * Each step that waits for the cluster counts against `inFlightMax`. Ordinary v2 reads and writes do not use this code.
 */

import type { Socket } from 'node:net'
import type { FastifyReply } from 'fastify'
import { ErrorCode } from '../../api.ts'
import type { Command, Renewal } from '../../store/commands/command.ts'
import type { CommandFailure, Outcome } from '../../store/commands/outcome.ts'
import { cleanPath } from '../../store/tree/path.ts'
import { KeyAuthorizer } from '../access/key-authorizer.ts'
import type { AccessDenial, Permit } from '../access/permit.ts'
import { type Chunks, sendChunks } from '../keys/chunks.ts'
import { invalidFieldError, KeyApiError, overloadedError, unauthorizedError } from '../keys/key-api-error.ts'
import { exceededKeyLimit } from '../keys/key-limits.ts'
import { causeOf, successHeaders } from '../keys/responses.ts'
import type { HttpLimits } from '../limits.ts'
import type { ClusterRefusal, ClusterRenewResult, ClusterWriteResult, MemberPort, RenewSuccess } from '../ports.ts'
import { send } from '../response/send.ts'
import type { RouteContext } from '../routing/context.ts'
import { withRawResponse } from '../routing/reply.ts'

export abstract class ClusterCall {
  readonly member: MemberPort
  readonly limits: HttpLimits
  readonly permit: Permit
  readonly authorizer: KeyAuthorizer
  protected readonly context: RouteContext
  readonly #socket: Socket

  constructor(context: RouteContext, permit: Permit) {
    this.member = context.member
    this.limits = context.limits
    this.#socket = permit.authorizedCaller.socket
    this.permit = permit
    this.authorizer = new KeyAuthorizer(permit)
    this.context = context
  }

  /** Resolves once this member has every write that was acknowledged before the call. */
  async quorumRead(): Promise<void> {
    const refusal = await this.#inFlight<ClusterRefusal | AccessDenial | undefined>((done) =>
      this.permit.quorumRead(done),
    )
    if (refusal !== undefined) throw toKeyError(refusal)
  }

  async write(command: Command): Promise<Outcome> {
    const result = await this.#inFlight<ClusterWriteResult | AccessDenial>((done) => this.permit.write(command, done))
    this.onWriteDone()
    if ('condition' in result || 'denied' in result) throw toKeyError(result)
    return result
  }

  /** @throws KeyApiError */
  async renew(renewal: Renewal): Promise<RenewSuccess> {
    const result = await this.#inFlight<ClusterRenewResult | AccessDenial>((done) => this.permit.renew(renewal, done))
    this.onWriteDone()
    if (!result.ok) throw toKeyError(result)
    return result
  }

  /** Sends a response that is about as long as the request. It is sent in one write unless `body` yields. */
  abstract respondBuffered(index: number, body: Generator<'', string, void>): void

  /** Called when the write has a result, whether success or failure. */
  protected onWriteDone(): void {}

  /** Not async: thousands of renewals wait here, and the garbage collector would copy a suspended frame for each. */
  #inFlight<T>(begin: (done: (result: T) => void) => void): Promise<T> {
    const { inFlight } = this.context
    if (!inFlight.tryAcquire(this.#socket)) throw overloadedError('inFlightMax')
    const { promise, resolve } = Promise.withResolvers<T>()
    try {
      begin((result) => {
        inFlight.release(this.#socket)
        resolve(result)
      })
    } catch (error) {
      // The member has not accepted the operation, so the callback will never run.
      inFlight.release(this.#socket)
      throw error
    }
    return promise
  }
}

/** A request that came through fastify, and not through the fast path. */
export class RouteCall extends ClusterCall {
  readonly reply: FastifyReply

  constructor(context: RouteContext, reply: FastifyReply) {
    super(context, reply.request.permit)
    this.reply = reply
  }

  respondBuffered(index: number, body: Generator<'', string, void>): void {
    const { done, value } = body.next()
    if (done === true)
      withRawResponse(this.reply, (response) => send(response, 200, successHeaders(this.member, index), value))
    else this.respond(index, body)
  }

  /** @param index The store index that the response reflects. */
  respond(index: number, chunks: Chunks): void {
    const { member, slicer, limits } = this.context
    const options = { headers: successHeaders(member, index), slicer, stallMsMax: limits.stallMsMax, mayStartNow: true }
    withRawResponse(this.reply, (response) => sendChunks(response, chunks, options, () => {}))
  }

  protected override onWriteDone(): void {
    this.context.largeWrites.release(this.reply.raw)
  }
}

function toKeyError(refusal: ClusterRefusal | AccessDenial | CommandFailure): KeyApiError {
  return 'condition' in refusal ? new KeyApiError(ErrorCode.raftInternal, causeOf(refusal)) : unauthorizedError()
}

/**
 * Validates a key and returns its canonical path.
 * @param where The key's location in the request, for error messages: `changes[2]`.
 * @throws KeyApiError
 */
export function parseKeyPath(key: string, where: string, limits: HttpLimits): string {
  if (key === '') throw invalidFieldError(`${where}: "key" is missing`)
  const path = cleanPath(key)
  const refusal = exceededKeyLimit('PUT', path, limits)
  if (refusal !== undefined) throw invalidFieldError(`${where}: ${refusal.cause}`)
  return path
}
