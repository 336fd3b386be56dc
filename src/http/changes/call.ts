/**
 * One request of this folder, as steps that can be awaited. None of them is on the path of a plain read or write.
 *
 * Owns: its place among the requests in flight, and its answer.
 */

import type { FastifyReply } from 'fastify'
import { ErrorCode } from '../../api.ts'
import type { Command, Renewal } from '../../store/commands/command.ts'
import type { Outcome } from '../../store/commands/outcome.ts'
import { cleanPath } from '../../store/tree/path.ts'
import { stepsToAccessLevel } from '../access/change-records.ts'
import { Rights } from '../access/rights.ts'
import { exceededKeyLimit } from '../keys/key-limits.ts'
import { type Pieces, sendPieces } from '../keys/pieces.ts'
import { invalidField, overloaded, Refused } from '../keys/refused.ts'
import { causeOf, successPairs } from '../keys/reply.ts'
import type { HttpLimits } from '../limits.ts'
import type { LevelAnswer, MemberPort, Refusal, RenewAnswer, WriteAnswer } from '../ports.ts'
import { send } from '../response/send.ts'
import type { RouteContext } from '../routing/context.ts'
import { stream } from '../routing/reply.ts'

export class Call {
  readonly member: MemberPort
  readonly limits: HttpLimits
  readonly reply: FastifyReply
  readonly rights: Rights
  readonly #context: RouteContext

  constructor(context: RouteContext, reply: FastifyReply) {
    this.member = context.member
    this.limits = context.limits
    this.reply = reply
    this.rights = new Rights(reply.request.caller)
    this.#context = context
  }

  /** Resolves when this member has all that was acknowledged before. */
  async quorumRead(): Promise<void> {
    const refusal = await this.#inFlight<Refusal | undefined>((done) => this.member.quorumRead(done))
    if (refusal !== undefined) throw new Refused(ErrorCode.raftInternal, causeOf(refusal))
  }

  async write(command: Command, author: string): Promise<Outcome> {
    const answer = await this.#inFlight<WriteAnswer>((done) => this.member.write(command, done, author))
    this.#context.large.decided(this.reply.raw)
    if ('condition' in answer) throw new Refused(ErrorCode.raftInternal, causeOf(answer))
    return answer
  }

  /** The cluster enables renewals with the first. @throws Refused */
  async renew(renewal: Renewal): Promise<Exclude<RenewAnswer, Refusal>> {
    const answer = await this.#inFlight<RenewAnswer | NonNullable<LevelAnswer>>((done) =>
      this.member.reachAccessLevel((obstacle) => (obstacle ? done(obstacle) : this.member.renew(renewal, done))),
    )
    this.#context.large.decided(this.reply.raw)
    if ('members' in answer) throw new Refused(ErrorCode.upgradeRequired, stepsToAccessLevel(answer.members))
    if ('condition' in answer) throw new Refused(ErrorCode.raftInternal, causeOf(answer))
    return answer
  }

  /** As `answer`, for a body about as long as that of its request. It is sent at once unless `making` yields. */
  answerShort(index: number, making: Generator<'', string, void>): void {
    const { done, value } = making.next()
    if (done === true) stream(this.reply, (response) => send(response, 200, successPairs(this.member, index), value))
    else this.answer(index, making)
  }

  /** @param index The store index that it speaks of. */
  answer(index: number, pieces: Pieces): void {
    const { member, slices, limits } = this.#context
    const options = { pairs: successPairs(member, index), slices, stallMsMax: limits.stallMsMax, isSmall: true }
    stream(this.reply, (response) => sendPieces(response, pieces, options, () => {}))
  }

  async #inFlight<T>(begin: (done: (result: T) => void) => void): Promise<T> {
    const { inFlight } = this.#context
    if (!inFlight.take(this.reply.request.socket)) throw overloaded('inFlightMax')
    try {
      return await new Promise<T>(begin)
    } finally {
      inFlight.give(this.reply.request.socket)
    }
  }
}

/** The canonical path of a key. @param where Names its place in errors: `changes[2]`. @throws Refused */
export function pathOf(key: string, where: string, limits: HttpLimits): string {
  if (key === '') throw invalidField(`${where}: "key" is missing`)
  const path = cleanPath(key)
  const refusal = exceededKeyLimit('PUT', path, limits)
  if (refusal !== undefined) throw invalidField(`${where}: ${refusal.cause}`)
  return path
}
