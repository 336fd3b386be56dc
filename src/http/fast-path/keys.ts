/**
 * Plain requests carried out: reads of files, and writes.
 *
 * Owns: which of them are served here. Leaves to others: recognising them (request), their connections (connections), parameters and answers
 * (`../keys/`), and everything that is declined: it goes on by way of `node:http` as if it had never been here.
 */
import type { Socket } from 'node:net'
import type { RequestMeter } from '../../platform/metrics.ts'
import { cleanPath } from '../../store/path.ts'
import type { Guard } from '../access/guard.ts'
import type { ConcurrencyLimit } from '../keys/concurrency-limit.ts'
import { isShort, renderEvent } from '../keys/json.ts'
import { exceededKeyLimit, withinValueLimit } from '../keys/key-limits.ts'
import { parseKeysRequest, type ReadRequest, type WriteRequest } from '../keys/parse.ts'
import { type Answer, eventAnswer, fileAnswer, refusedAnswer, successPairs } from '../keys/reply.ts'
import type { HttpLimits } from '../limits.ts'
import type { MemberPort, Refusal, WriteAnswer } from '../ports.ts'
import type { PlainRequest } from './request.ts'

/** Who sent a plain request. One of these is called once for each. */
export interface PlainClient {
  /** Its certificate may name a user. */
  readonly socket: Socket
  answer(answer: Answer): void
  /** The request is not served here, and nothing was done for it. */
  decline(): void
  /** The code behind the request threw. */
  fail(error: unknown): void
}

export interface PlainKeysParts {
  readonly member: MemberPort
  readonly limits: HttpLimits
  readonly meter: RequestMeter
  readonly guard: Guard
  /** For writes and quorum reads that wait for their answer, of both ways. */
  readonly inFlight: ConcurrencyLimit
}

export class PlainKeys {
  readonly #parts: PlainKeysParts

  constructor(parts: PlainKeysParts) {
    this.#parts = parts
  }

  serve({ method, path, query, body, authorization }: PlainRequest, client: PlainClient): void {
    const { guard, limits, member } = this.#parts
    const isTooLong = body.length > limits.bodyBytesMax || exceededKeyLimit(method, path, limits) !== undefined
    if (isTooLong) {
      client.decline()
      return
    }
    const startMs = performance.now()
    const key = path === '' ? '/' : cleanPath(path)
    const request = withinValueLimit(parseKeysRequest(method, key, query, body, member), limits)
    if (request.kind === 'watch' || request.kind === 'invalid') {
      client.decline()
      return
    }
    if (guard.enabled) {
      const question = { key: path, write: method !== 'GET', recursive: request.recursive }
      // Passwords are checked, and refusals worded and logged, in one place only.
      if (!guard.grantsAtOnce(client.socket, authorization, question)) {
        client.decline()
        return
      }
    }
    const found = member.store.tree.get(key)
    // Long values go in pieces, also when an answer shows what was there before.
    const isLong = 'value' in found && !isShort(found.value)
    if (isLong) client.decline()
    else if (request.kind === 'write') this.#write(request, method, startMs, client, authorization)
    else if ('dir' in found && found.dir) client.decline()
    else if (request.quorum) this.#readWithQuorum(request, startMs, client)
    else this.#read(request, 'GET', startMs, client)
  }

  #read({ path }: ReadRequest, method: string, startMs: number, client: PlainClient): void {
    const { member, meter } = this.#parts
    const { store } = member
    const found = store.tree.get(path)
    if ('ok' in found) {
      store.countGet(false)
      const refused = refusedAnswer(member, found)
      client.answer(refused)
      meter.failed(method, refused.status)
      return
    }
    const answer = found.dir ? undefined : fileAnswer(member, found)
    if (answer === undefined) {
      client.decline()
      return
    }
    store.countGet(true)
    client.answer(answer)
    meter.succeeded(method, performance.now() - startMs)
  }

  #readWithQuorum(request: ReadRequest, startMs: number, client: PlainClient): void {
    const { member, meter, inFlight } = this.#parts
    if (!inFlight.take()) {
      client.decline()
      return
    }
    const done = (refusal: Refusal | undefined): void => {
      inFlight.leave()
      try {
        if (refusal === undefined) {
          this.#read(request, 'QGET', startMs, client)
          return
        }
        client.answer(refusedAnswer(member, refusal))
        meter.failed('QGET', 500)
      } catch (error) {
        client.fail(error)
      }
    }
    try {
      member.quorumRead(done)
    } catch (error) {
      inFlight.leave()
      throw error
    }
  }

  #write(request: WriteRequest, method: string, startMs: number, client: PlainClient, authorization: string): void {
    const { member, meter, inFlight, guard } = this.#parts
    if (!inFlight.take()) {
      client.decline()
      return
    }
    const done = (outcome: WriteAnswer): void => {
      inFlight.leave()
      try {
        const answer = this.#answerTo(request, outcome)
        client.answer(answer)
        if (answer.status < 400) meter.succeeded(method, performance.now() - startMs)
        else meter.failed(method, answer.status)
      } catch (error) {
        client.fail(error)
      }
    }
    try {
      member.write(request.command, done, guard.authorOf(client.socket, authorization))
    } catch (error) {
      // Not taken, so nobody will answer it: its place is free. What `done` meets does not come here.
      inFlight.leave()
      throw error
    }
  }

  #answerTo({ noValueOnSuccess }: WriteRequest, outcome: WriteAnswer): Answer {
    const { member, meter } = this.#parts
    if (!outcome.ok) {
      if ('condition' in outcome) meter.proposalFailed()
      return refusedAnswer(member, outcome)
    }
    const { event } = outcome
    // Somebody has made the value before a long one since this write was taken: it is sent in one go, for once.
    const whole = (): Answer => {
      const pairs = successPairs(member, event.index)
      return { status: event.created ? 201 : 200, pairs, body: renderEvent(event) }
    }
    return eventAnswer(member, event, noValueOnSuccess) ?? whole()
  }
}
