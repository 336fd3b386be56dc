/**
 * One request of this folder, as steps that can be awaited. None of them is on the path of a plain read or write.
 *
 * Owns: its body, who asks, its place among the requests in flight, and its answer. A step never ends if the client goes away before it.
 */
import type { ServerResponse } from 'node:http'
import { ErrorCode } from '../../api.ts'
import type { Command } from '../../store/command.ts'
import type { Outcome } from '../../store/outcome.ts'
import type { HeaderPairs } from '../access/cors.ts'
import type { Guard } from '../access/guard.ts'
import { type BodyBudget, type BodyFault, readBody } from '../keys/body.ts'
import type { ConcurrencyLimit } from '../keys/concurrency-limit.ts'
import type { LargeWork } from '../keys/large-work.ts'
import { type Pieces, sendPieces } from '../keys/pieces.ts'
import { causeOf, errorPairs, successPairs } from '../keys/reply.ts'
import type { Slices } from '../keys/slices.ts'
import type { HttpLimits } from '../limits.ts'
import type { MemberPort, Refusal, WriteAnswer } from '../ports.ts'
import { hasBody } from '../request/has-body.ts'
import { failRequest } from '../response/internal-errors.ts'
import { send, sendEarly } from '../response/send.ts'
import { overloaded, Refused, unauthorized } from './refused.ts'
import { Rights } from './rights.ts'

export interface CallParts {
  readonly member: MemberPort
  readonly guard: Guard
  readonly limits: HttpLimits
  readonly slices: Slices
  readonly inFlight: ConcurrencyLimit
  readonly budget: BodyBudget
  readonly large: LargeWork
}

/** Drops a byte order mark, which editors on Windows put in front of a file. */
const UTF8 = new TextDecoder('utf-8', { fatal: true })

export class Call {
  readonly member: MemberPort
  readonly limits: HttpLimits
  readonly response: ServerResponse
  readonly cors: HeaderPairs
  readonly #parts: CallParts
  #isBodyRead = false

  constructor(parts: CallParts, response: ServerResponse, cors: HeaderPairs) {
    this.member = parts.member
    this.limits = parts.limits
    this.response = response
    this.cors = cors
    this.#parts = parts
  }

  /** Serves it, and answers with what `serve` throws. */
  run(serve: (call: Call) => Promise<void>): void {
    serve(this).catch((error: unknown) => {
      if (error instanceof Refused) this.#refuse(error)
      else failRequest(this.response, error)
    })
  }

  get query(): URLSearchParams {
    return new URL(this.response.req.url ?? '/', 'http://member').searchParams
  }

  /** Whatever its type says, so that `curl -d` will do: `access/csrf.ts` has kept pages of other sites out. A large one waits its turn. */
  async json(): Promise<unknown> {
    const { budget, large } = this.#parts
    const { bodyBytesMax } = this.limits
    const body = await new Promise<string | BodyFault>((done) => readBody(this.response, bodyBytesMax, budget, done))
    if (typeof body !== 'string') {
      if (body.limit === 'bodiesBytesMax') throw overloaded(body.limit)
      throw new Refused(ErrorCode.invalidForm, `the body is too large: at most ${bodyBytesMax} bytes`, { status: 413 })
    }
    this.#isBodyRead = true
    await new Promise<void>((begin, fail) => {
      large.add(this.response, body.length, begin, (limit) => fail(overloaded(limit)))
    })
    try {
      return JSON.parse(UTF8.decode(Buffer.from(body, 'latin1')))
    } catch (error) {
      throw new Refused(ErrorCode.invalidForm, `the body is not JSON in UTF-8: ${(error as Error).message}`)
    }
  }

  rights(): Promise<Rights> {
    return new Promise((done, fail) => {
      this.#parts.guard.identify(this.response.req, (asker) => {
        if (asker === 'busy') fail(overloaded('passwordsWaitingMax'))
        else if (asker === 'refused') fail(unauthorized())
        else done(new Rights(asker))
      })
    })
  }

  /** Resolves when this member has all that was acknowledged before. */
  async quorumRead(): Promise<void> {
    const refusal = await this.#inFlight<Refusal | undefined>((done) => this.member.quorumRead(done))
    if (refusal !== undefined) throw new Refused(ErrorCode.raftInternal, causeOf(refusal))
  }

  async write(command: Command, author: string): Promise<Outcome> {
    const answer = await this.#inFlight<WriteAnswer>((done) => this.member.write(command, done, author))
    this.#parts.large.decided(this.response)
    if ('condition' in answer) throw new Refused(ErrorCode.raftInternal, causeOf(answer))
    return answer
  }

  /** @param index The store index that it speaks of. */
  answer(index: number, pieces: Pieces): Promise<void> {
    const { cors, member, limits } = this
    const options = { cors, pairs: successPairs(member, index), slices: this.#parts.slices, isSmall: true }
    return new Promise((done) => sendPieces(this.response, pieces, { ...options, stallMsMax: limits.stallMsMax }, done))
  }

  async #inFlight<T>(begin: (done: (result: T) => void) => void): Promise<T> {
    const { inFlight } = this.#parts
    if (!inFlight.take()) throw overloaded('inFlightMax')
    try {
      return await new Promise<T>(begin)
    } finally {
      inFlight.leave()
    }
  }

  #refuse({ status, index, body }: Refused): void {
    const { response, cors, member } = this
    const reply = !this.#isBodyRead && hasBody(response.req) ? sendEarly : send
    reply(response, status, cors, errorPairs(member, index), body)
  }
}
