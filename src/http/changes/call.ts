/**
 * One request of this folder, as steps that can be awaited. None of them is on the path of a plain read or write.
 *
 * Owns: its place among the requests in flight, and its answer.
 */

import type { Socket } from 'node:net'
import type { FastifyReply } from 'fastify'
import { ErrorCode } from '../../api.ts'
import type { Command, Renewal } from '../../store/commands/command.ts'
import type { CommandFailure, Outcome } from '../../store/commands/outcome.ts'
import { cleanPath } from '../../store/tree/path.ts'
import type { Denial, Permit } from '../access/permit.ts'
import { Rights } from '../access/rights.ts'
import { exceededKeyLimit } from '../keys/key-limits.ts'
import { type Pieces, sendPieces } from '../keys/pieces.ts'
import { invalidField, overloaded, Refused, unauthorized } from '../keys/refused.ts'
import { causeOf, successPairs } from '../keys/reply.ts'
import type { HttpLimits } from '../limits.ts'
import type { MemberPort, Refusal, RenewAnswer, Renewed, WriteAnswer } from '../ports.ts'
import { send } from '../response/send.ts'
import type { RouteContext } from '../routing/context.ts'
import { stream } from '../routing/reply.ts'

export abstract class ClusterCall {
  readonly member: MemberPort
  readonly limits: HttpLimits
  readonly permit: Permit
  readonly rights: Rights
  protected readonly context: RouteContext
  readonly #socket: Socket

  constructor(context: RouteContext, permit: Permit) {
    this.member = context.member
    this.limits = context.limits
    this.#socket = permit.holder.socket
    this.permit = permit
    this.rights = new Rights(permit)
    this.context = context
  }

  /** Resolves when this member has all that was acknowledged before. */
  async quorumRead(): Promise<void> {
    const refusal = await this.#inFlight<Refusal | Denial | undefined>((done) => this.permit.quorumRead(done))
    if (refusal !== undefined) throw refusedFor(refusal)
  }

  async write(command: Command): Promise<Outcome> {
    const answer = await this.#inFlight<WriteAnswer | Denial>((done) => this.permit.write(command, done))
    this.decided()
    if ('condition' in answer || 'denied' in answer) throw refusedFor(answer)
    return answer
  }

  /** @throws Refused */
  async renew(renewal: Renewal): Promise<Renewed> {
    const answer = await this.#inFlight<RenewAnswer | Denial>((done) => this.permit.renew(renewal, done))
    this.decided()
    if (!answer.ok) throw refusedFor(answer)
    return answer
  }

  /** For a body about as long as that of its request. It is sent at once unless `making` yields. */
  abstract answerShort(index: number, making: Generator<'', string, void>): void

  /** The cluster has decided on its write. */
  protected decided(): void {}

  /** Not async: thousands of renewals wait here, and the garbage collector would copy a suspended frame for each. */
  #inFlight<T>(begin: (done: (result: T) => void) => void): Promise<T> {
    const { inFlight } = this.context
    if (!inFlight.take(this.#socket)) throw overloaded('inFlightMax')
    const { promise, resolve } = Promise.withResolvers<T>()
    try {
      begin((result) => {
        inFlight.give(this.#socket)
        resolve(result)
      })
    } catch (error) {
      // The member has not taken it, so no result will come.
      inFlight.give(this.#socket)
      throw error
    }
    return promise
  }
}

/** A request that came through its route. */
export class Call extends ClusterCall {
  readonly reply: FastifyReply

  constructor(context: RouteContext, reply: FastifyReply) {
    super(context, reply.request.permit)
    this.reply = reply
  }

  answerShort(index: number, making: Generator<'', string, void>): void {
    const { done, value } = making.next()
    if (done === true) stream(this.reply, (response) => send(response, 200, successPairs(this.member, index), value))
    else this.answer(index, making)
  }

  /** @param index The store index that it speaks of. */
  answer(index: number, pieces: Pieces): void {
    const { member, slices, limits } = this.context
    const options = { pairs: successPairs(member, index), slices, stallMsMax: limits.stallMsMax, isSmall: true }
    stream(this.reply, (response) => sendPieces(response, pieces, options, () => {}))
  }

  protected override decided(): void {
    this.context.large.decided(this.reply.raw)
  }
}

function refusedFor(refusal: Refusal | Denial | CommandFailure): Refused {
  return 'condition' in refusal ? new Refused(ErrorCode.raftInternal, causeOf(refusal)) : unauthorized()
}

/** The canonical path of a key. @param where Names its place in errors: `changes[2]`. @throws Refused */
export function pathOf(key: string, where: string, limits: HttpLimits): string {
  if (key === '') throw invalidField(`${where}: "key" is missing`)
  const path = cleanPath(key)
  const refusal = exceededKeyLimit('PUT', path, limits)
  if (refusal !== undefined) throw invalidField(`${where}: ${refusal.cause}`)
  return path
}
