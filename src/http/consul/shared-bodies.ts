/**
 * Renders a response body once and sends the same bytes to all clients that need it at the same time, as when a change wakes many blocking
 * queries.
 *
 * The work is done in time slices. A body counts against `catalogBytesMax` while any client is receiving it. `../response/body-cache.ts`
 * caches it for later requests.
 */

import type { FastifyReply } from 'fastify'
import { unpooled } from '../../platform/unpooled.ts'
import type { HeaderList } from '../access/cors.ts'
import type { ClientSocket } from '../clients/client-table.ts'
import type { SharedLimit } from '../clients/shared-limit.ts'
import type { TimeSlicer } from '../keys/time-slicer.ts'
import type { HttpLimits } from '../limits.ts'
import { BodyCache, type BodyKey } from '../response/body-cache.ts'
import { closeIfUnread, LARGE_BODY_BYTES, sendHead } from '../response/send.ts'
import type { RouteContext } from '../routing/context.ts'
import { HttpError } from '../routing/errors.ts'

/** How many characters are collected before they are encoded into a buffer. */
const CHUNK_CHARS = 256 * 1024

/**
 * Is called immediately, but the chunks that it returns are consumed later.
 * @param reserve Accounts for memory that is needed in addition to the body. May throw an HttpError.
 */
export type RenderBody = (reserve: (bytes: number) => void) => Iterable<string>

export interface ResponseHead {
  readonly status: number
  readonly headers: HeaderList
}

export interface BodyReceiver {
  readonly reply: FastifyReply
  /** Returns the status and headers for a body of this size. */
  headOf(bodyBytes: number): ResponseHead
  /** Checked just before the body is sent, since rendering a long body also reads later states of the store. */
  isAuthorized(): boolean
  /** @param isSent False if the receiver was no longer authorized, so that nothing was sent. */
  done(isSent: boolean): void
  /** Responds with an error instead of the body. */
  fail(error: unknown): void
}

interface RenderedBody {
  readonly chunks: readonly Buffer[]
  readonly bytes: number
}

interface SharedBody {
  readonly key: BodyKey
  /** The first client that requested the body. The memory is charged to that client. */
  readonly owner: ClientSocket
  /** Produces the remaining text. Undefined once the body is fully rendered. */
  source: Iterator<string> | undefined
  text: string
  readonly chunks: Buffer[]
  bytes: number
  /** The bytes reserved from `catalogBytesMax`. */
  reservedBytes: number
  /** The receivers that have not been sent anything yet. */
  readonly waiting: Set<BodyReceiver>
  /** The number of responses that have not ended. */
  refCount: number
}

export class SharedBodies {
  readonly #slicer: TimeSlicer
  readonly #limits: HttpLimits
  readonly #bodies = new Map<string, SharedBody>()
  readonly #memory: SharedLimit
  readonly #cache: BodyCache<RenderedBody>
  readonly #onRefusal: () => void

  constructor({ slicer, limits, createLimit }: RouteContext, onRefusal: () => void) {
    this.#onRefusal = onRefusal
    this.#memory = createLimit('catalogBytesMax')
    this.#cache = new BodyCache(limits.bodyCacheBytesMax)
    this.#slicer = slicer
    this.#limits = limits
  }

  /** @throws HttpError */
  send(bodyKey: BodyKey, render: RenderBody, receiver: BodyReceiver): void {
    if (receiver.reply.raw.destroyed) return
    const cached = this.#cache.find(bodyKey)
    // The kernel accepts a body this small in one write. So it needs no reservation, like the response for a single key.
    if (cached !== undefined && cached.bytes <= LARGE_BODY_BYTES && this.#writeNow(cached, receiver)) return
    const key = `${bodyKey.version} ${bodyKey.resource}`
    const body = this.#bodies.get(key) ?? this.#begin(bodyKey, cached ?? render, receiver.reply.request.socket)
    this.#bodies.set(key, body)
    body.refCount += 1
    receiver.reply.raw.on('close', () => {
      body.refCount -= 1
      if (body.refCount === 0) this.#release(key, body)
    })
    body.waiting.add(receiver)
    if (body.waiting.size > 1) return
    const work = (shouldYield: () => boolean): boolean => this.#work(key, body, shouldYield)
    if (!this.#slicer.runNow(work)) this.#slicer.add(work)
  }

  /** Returns false if this event loop iteration has used up its time slice. */
  #writeNow(body: RenderedBody, receiver: BodyReceiver): boolean {
    return this.#slicer.runNow(() => {
      this.#write(body, receiver)
      return true
    })
  }

  #begin(key: BodyKey, content: RenderedBody | RenderBody, owner: ClientSocket): SharedBody {
    const body: SharedBody = {
      key,
      owner,
      source: undefined,
      text: '',
      chunks: [],
      bytes: 0,
      reservedBytes: 0,
      waiting: new Set(),
      refCount: 0,
    }
    if (typeof content === 'function') body.source = content((bytes) => this.#reserve(body, bytes))[Symbol.iterator]()
    else this.#append(body, content)
    return body
  }

  #work(key: string, body: SharedBody, shouldYield: () => boolean): boolean {
    try {
      while (body.source !== undefined && body.refCount > 0) {
        this.#renderNext(body, body.source)
        if (shouldYield()) return false
      }
    } catch (error) {
      this.#release(key, body)
      for (const receiver of body.waiting) receiver.fail(error)
      return true
    }
    for (const receiver of body.waiting) {
      body.waiting.delete(receiver)
      this.#write(body, receiver)
      if (shouldYield()) break
    }
    return body.waiting.size === 0
  }

  #renderNext(body: SharedBody, source: Iterator<string>): void {
    const next = source.next()
    if (next.done === true) body.source = undefined
    else body.text += next.value
    if (next.done !== true && body.text.length < CHUNK_CHARS) return
    const chunk = unpooled(Buffer.from(body.text))
    body.text = ''
    this.#append(body, { chunks: [chunk], bytes: chunk.length })
    if (next.done === true) this.#cache.store(body.key, { chunks: body.chunks, bytes: body.bytes }, body.bytes)
  }

  #reserve(body: SharedBody, bytes: number): void {
    if (!this.#memory.tryAcquire(body.owner, bytes)) {
      this.#onRefusal()
      throw new HttpError(503, 'this member has no memory for the answer now: retry, or ask for less')
    }
    body.reservedBytes += bytes
  }

  #append(body: SharedBody, { chunks, bytes }: RenderedBody): void {
    this.#reserve(body, bytes)
    body.chunks.push(...chunks)
    body.bytes += bytes
  }

  #write({ chunks, bytes }: RenderedBody, { reply, headOf, isAuthorized, done }: BodyReceiver): void {
    if (!isAuthorized()) return done(false)
    const response = reply.hijack().raw
    done(true)
    if (response.destroyed) return
    const { status, headers } = headOf(bytes)
    sendHead(response, status, [...headers, 'Content-Length', `${bytes}`])
    for (const chunk of chunks.slice(0, -1)) response.write(chunk)
    response.end(chunks.at(-1))
    closeIfUnread(response, this.#limits.stallMsMax)
  }

  #release(key: string, body: SharedBody): void {
    if (this.#bodies.get(key) !== body) return
    this.#bodies.delete(key)
    this.#memory.release(body.owner, body.reservedBytes)
  }
}
