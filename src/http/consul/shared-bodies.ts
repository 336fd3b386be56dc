/**
 * Bodies of answers that many clients want at the same moment, as after a change that wakes them all.
 *
 * Owns: rendering each once and sending the same bytes to all, in slices of the loop; the bound of those bytes. A body counts against that
 * while somebody is receiving it. Leaves to others: keeping it for later (`../response/kept-bodies.ts`).
 */

import type { FastifyReply } from 'fastify'
import { unpooled } from '../../platform/unpooled.ts'
import type { HeaderPairs } from '../access/cors.ts'
import type { Peer } from '../clients/client-table.ts'
import type { SharedLimit } from '../clients/shared-limit.ts'
import type { Slices } from '../keys/slices.ts'
import type { HttpLimits } from '../limits.ts'
import { type BodyKey, KeptBodies } from '../response/kept-bodies.ts'
import { closeIfUnread, LARGE_BYTES, sendHead } from '../response/send.ts'
import type { RouteContext } from '../routing/context.ts'
import { HttpError } from '../routing/errors.ts'

/** Characters that are gathered before they become bytes. */
const CHUNK_CHARS = 256 * 1024

/** Called at once, while its pieces are taken later. @param reserve Counts memory that it needs beside the body. May throw an HttpError. */
export type Render = (reserve: (bytes: number) => void) => Iterable<string>

export interface Head {
  readonly status: number
  readonly pairs: HeaderPairs
}

export interface Receiver {
  readonly reply: FastifyReply
  headOf(bodyBytes: number): Head
  /** Checked just before the body is sent, since a long body is rendered from later states too. */
  isAuthorized(): boolean
  /** @param isSent False: it was no longer authorized, and nothing was sent. */
  done(isSent: boolean): void
  /** Answers with an error instead. */
  fail(error: unknown): void
}

interface RenderedBody {
  readonly chunks: readonly Buffer[]
  readonly bytes: number
}

interface Body {
  readonly key: BodyKey
  /** Who asked first. Its bytes count for that client. */
  readonly owner: Peer
  /** Undefined: it is complete. */
  pieces: Iterator<string> | undefined
  text: string
  readonly chunks: Buffer[]
  bytes: number
  /** What it has taken of the bound. */
  reservedBytes: number
  /** Have not been sent anything yet. */
  readonly waiting: Set<Receiver>
  /** Answers that have not ended. */
  users: number
}

export class SharedBodies {
  readonly #slices: Slices
  readonly #limits: HttpLimits
  readonly #bodies = new Map<string, Body>()
  readonly #memory: SharedLimit
  readonly #kept: KeptBodies<RenderedBody>
  readonly #onRefusal: () => void

  constructor({ slices, limits, share }: RouteContext, onRefusal: () => void) {
    this.#onRefusal = onRefusal
    this.#memory = share('catalogBytesMax')
    this.#kept = new KeptBodies(limits.keptBytesMax)
    this.#slices = slices
    this.#limits = limits
  }

  /** @throws HttpError */
  send(bodyKey: BodyKey, render: Render, receiver: Receiver): void {
    if (receiver.reply.raw.destroyed) return
    const kept = this.#kept.find(bodyKey)
    // The kernel takes so much at once. So it needs no place, as the answer for one key needs none.
    if (kept !== undefined && kept.bytes <= LARGE_BYTES && this.#writeAtOnce(kept, receiver)) return
    const key = `${bodyKey.version} ${bodyKey.question}`
    const body = this.#bodies.get(key) ?? this.#begin(bodyKey, kept ?? render, receiver.reply.request.socket)
    this.#bodies.set(key, body)
    body.users += 1
    receiver.reply.raw.on('close', () => {
      body.users -= 1
      if (body.users === 0) this.#forget(key, body)
    })
    body.waiting.add(receiver)
    if (body.waiting.size > 1) return
    const work = (pause: () => boolean): boolean => this.#work(key, body, pause)
    if (!this.#slices.first(work)) this.#slices.add(work)
  }

  /** False: this pass of the loop has sent enough. */
  #writeAtOnce(body: RenderedBody, receiver: Receiver): boolean {
    return this.#slices.first(() => {
      this.#write(body, receiver)
      return true
    })
  }

  #begin(key: BodyKey, source: RenderedBody | Render, owner: Peer): Body {
    const body: Body = {
      key,
      owner,
      pieces: undefined,
      text: '',
      chunks: [],
      bytes: 0,
      reservedBytes: 0,
      waiting: new Set(),
      users: 0,
    }
    if (typeof source === 'function') body.pieces = source((bytes) => this.#reserve(body, bytes))[Symbol.iterator]()
    else this.#append(body, source)
    return body
  }

  #work(key: string, body: Body, pause: () => boolean): boolean {
    try {
      while (body.pieces !== undefined && body.users > 0) {
        this.#renderPiece(body, body.pieces)
        if (pause()) return false
      }
    } catch (error) {
      this.#forget(key, body)
      for (const receiver of body.waiting) receiver.fail(error)
      return true
    }
    for (const receiver of body.waiting) {
      body.waiting.delete(receiver)
      this.#write(body, receiver)
      if (pause()) break
    }
    return body.waiting.size === 0
  }

  #renderPiece(body: Body, pieces: Iterator<string>): void {
    const next = pieces.next()
    if (next.done === true) body.pieces = undefined
    else body.text += next.value
    if (next.done !== true && body.text.length < CHUNK_CHARS) return
    const chunk = unpooled(Buffer.from(body.text))
    body.text = ''
    this.#append(body, { chunks: [chunk], bytes: chunk.length })
    if (next.done === true) this.#kept.keep(body.key, { chunks: body.chunks, bytes: body.bytes }, body.bytes)
  }

  #reserve(body: Body, bytes: number): void {
    if (!this.#memory.take(body.owner, bytes)) {
      this.#onRefusal()
      throw new HttpError(503, 'this member has no memory for the answer now: retry, or ask for less')
    }
    body.reservedBytes += bytes
  }

  #append(body: Body, { chunks, bytes }: RenderedBody): void {
    this.#reserve(body, bytes)
    body.chunks.push(...chunks)
    body.bytes += bytes
  }

  #write({ chunks, bytes }: RenderedBody, { reply, headOf, isAuthorized, done }: Receiver): void {
    if (!isAuthorized()) return done(false)
    const response = reply.hijack().raw
    done(true)
    if (response.destroyed) return
    const { status, pairs } = headOf(bytes)
    sendHead(response, status, [...pairs, 'Content-Length', `${bytes}`])
    for (const chunk of chunks.slice(0, -1)) response.write(chunk)
    response.end(chunks.at(-1))
    closeIfUnread(response, this.#limits.stallMsMax)
  }

  #forget(key: string, body: Body): void {
    if (this.#bodies.get(key) !== body) return
    this.#bodies.delete(key)
    this.#memory.give(body.owner, body.reservedBytes)
  }
}
