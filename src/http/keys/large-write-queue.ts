/**
 * A first-in, first-out queue that runs only a few large writes at a time, so that small requests can get through between them.
 *
 * A large value costs every member milliseconds of its only thread, and delays all other writes to its disk. Many at once would stall the
 * cluster.
 */

import type { ServerResponse } from 'node:http'
import type { SharedLimit } from '../clients/shared-limit.ts'
import type { HttpLimits } from '../limits.ts'
import { SMALL_BODY_BYTES_MAX } from '../request/body.ts'
import { withErrorHandling } from '../response/internal-errors.ts'

export type LargeWriteLimits = Pick<HttpLimits, 'largeWritesBytesMax' | 'largeWaitMsMax'>

/** One event loop iteration starts no more writes once their bodies reach this size. Writes that start together share a disk sync. */
const ITERATION_BYTES_MAX = 256 * 1024

interface QueuedLargeWrite {
  readonly response: ServerResponse
  readonly bytes: number
  readonly begin: () => void
  readonly timer: NodeJS.Timeout
}

export class LargeWriteQueue {
  readonly #limits: LargeWriteLimits
  readonly #bodyBudget: SharedLimit
  /** In order of arrival. */
  readonly #queue = new Set<QueuedLargeWrite>()
  /** The body size of each write in progress, keyed by its response. */
  readonly #inProgress = new Map<ServerResponse, number>()
  #bytes = 0
  #scheduled = false

  /** @param bodyBudget The limit that counts queued bodies as well as those being received. */
  constructor(limits: LargeWriteLimits, bodyBudget: SharedLimit) {
    this.#limits = limits
    this.#bodyBudget = bodyBudget
  }

  /**
   * Calls `begin` when a request with a body of this size may run, which is immediately for a small body. The request holds its capacity
   * until it has a response. Calls `refuse` instead if a limit is reached, and neither if the client has disconnected.
   */
  add(
    response: ServerResponse,
    bytes: number,
    begin: () => void,
    refuse: (limit: 'bodiesBytesMax' | 'largeWaitMsMax') => void,
  ): void {
    if (bytes <= SMALL_BODY_BYTES_MAX) {
      begin()
      return
    }
    if (!this.#bodyBudget.tryAcquire(response.req.socket, bytes)) {
      refuse('bodiesBytesMax')
      return
    }
    const onTimeout = withErrorHandling(response, () => {
      this.#remove(write)
      refuse('largeWaitMsMax')
    })
    const timer = setTimeout(onTimeout, this.#limits.largeWaitMsMax)
    const write: QueuedLargeWrite = { response, bytes, begin: withErrorHandling(response, begin), timer }
    this.#queue.add(write)
    response.on('close', () => this.#remove(write))
    this.#schedule()
  }

  /**
   * Frees a write's capacity once its result is known, so that other writes need not wait for its client to read the response. Also called
   * automatically when the response ends.
   */
  release(response: ServerResponse): void {
    const bytes = this.#inProgress.get(response)
    if (bytes === undefined) return
    this.#inProgress.delete(response)
    this.#bytes -= bytes
    this.#schedule()
  }

  #remove(write: QueuedLargeWrite): void {
    if (!this.#queue.delete(write)) return
    clearTimeout(write.timer)
    this.#bodyBudget.release(write.response.req.socket, write.bytes)
  }

  /** Starts writes in a separate event loop iteration, because parsing a large form takes a while. */
  #schedule(): void {
    if (this.#scheduled || this.#queue.size === 0) return
    this.#scheduled = true
    setImmediate(() => {
      this.#scheduled = false
      this.#next()
    })
  }

  #next(): void {
    let startedBytes = 0
    for (const write of this.#queue) {
      if (!this.#hasCapacity(write.bytes)) return
      if (startedBytes >= ITERATION_BYTES_MAX) break
      startedBytes += write.bytes
      this.#begin(write)
    }
    this.#schedule()
  }

  #begin(write: QueuedLargeWrite): void {
    const { response, bytes } = write
    this.#remove(write)
    this.#bytes += bytes
    this.#inProgress.set(response, bytes)
    response.on('prefinish', () => this.release(response))
    response.on('close', () => this.release(response))
    write.begin()
  }

  /** A write that is larger than the limit runs alone. */
  #hasCapacity(bytes: number): boolean {
    return this.#bytes === 0 || this.#bytes + bytes <= this.#limits.largeWritesBytesMax
  }
}
