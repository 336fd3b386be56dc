/**
 * Admission control for client writes. A write reaches the replica only if there is disk space for it, and memory for the data it adds.
 *
 * A write that must wait for earlier ones to be applied is queued here. A write that adds no data never waits. `store/commands/growth.ts`
 * computes the growth, and `health/memory.ts` and `health/peer-vitals.ts` decide whether it fits.
 */

import type { Clock } from '../../replica/ports.ts'
import type { Replica } from '../../replica/replica.ts'
import { overloadFailure, type ReplicaWriteResult, requestFailure } from '../../replica/requests/waiters.ts'
import { type Command, keyChangesOf } from '../../store/commands/command.ts'
import { addedBytes } from '../../store/commands/command-table.ts'
import { isWithinWriteSizeLimit } from '../health/disk-space-rules.ts'
import type { MemoryMonitor } from '../health/memory.ts'
import type { PeerVitals } from '../health/peer-vitals.ts'
import { FullStoreReserve } from './full-store-reserve.ts'

export interface WriteGateParts {
  readonly replica: Pick<Replica, 'write' | 'store'>
  readonly memory: Pick<MemoryMonitor, 'reserve' | 'release' | 'isLimitedByDisk' | 'limitBytes'>
  readonly vitals: Pick<PeerVitals, 'admitWrite' | 'isDroppingEntries'>
  readonly clock: Pick<Clock, 'monotonicMs'>
  /** The limit on keys and values in the queue. A write beyond it is rejected as overload. The HTTP server bounds the number of writes. */
  readonly queuedBytesMax: number
  /** A write that has been queued for longer fails with a timeout, and is not applied. */
  readonly queueTimeoutMs: number
}

type WriteCallback = (result: ReplicaWriteResult) => void

interface QueuedWrite {
  readonly command: Command
  readonly done: WriteCallback
  readonly bytes: number
  readonly deadlineMs: number
  next: QueuedWrite | undefined
}

export class WriteGate {
  readonly #parts: WriteGateParts
  /** The queue, as a linked list. It is non-empty only while an admitted write is in flight, whose completion drains it. */
  #first: QueuedWrite | undefined
  #last: QueuedWrite | undefined
  readonly #fullStoreReserve = new FullStoreReserve()
  #queuedBytes = 0
  #isDraining = false

  constructor(parts: WriteGateParts) {
    this.#parts = parts
  }

  /** As `Replica.write`. */
  write(command: Command, done: WriteCallback): void {
    // The other members would apply the write, while its client would time out here. This error makes clients of every release try another
    // member.
    if (this.#parts.vitals.isDroppingEntries) {
      done(overloadFailure("the limit of this member's disk or memory"))
      return
    }
    if (!this.#parts.vitals.admitWrite(command)) {
      done(requestFailure('MUSTER_NO_SPACE'))
      return
    }
    if (this.#trySubmit(command, done, this.#first !== undefined)) return
    const { clock, queuedBytesMax, queueTimeoutMs } = this.#parts
    const bytes = charsOf(command)
    if (this.#queuedBytes + bytes > queuedBytesMax) {
      done(requestFailure('MUSTER_OVERLOADED'))
      return
    }
    this.#queuedBytes += bytes
    const queued: QueuedWrite = {
      command,
      done,
      bytes,
      deadlineMs: clock.monotonicMs() + queueTimeoutMs,
      next: undefined,
    }
    if (this.#last === undefined) this.#first = queued
    else this.#last.next = queued
    this.#last = queued
  }

  /** Submits or rejects a write. Returns false if the write has to wait. */
  #trySubmit(command: Command, done: WriteCallback, hasQueueAhead: boolean): boolean {
    const { replica, memory } = this.#parts
    const bytes = addedBytes(command, replica.store.tree)
    if (bytes === 0) {
      replica.write(command, done)
      return true
    }
    const isTooLarge = memory.isLimitedByDisk && !isWithinWriteSizeLimit(charsOf(command), memory.limitBytes)
    const admission = isTooLarge ? 'refused' : hasQueueAhead ? 'later' : memory.reserve(bytes)
    if (admission === 'refused')
      this.#tryFullStoreReserve(
        command,
        bytes,
        requestFailure(memory.isLimitedByDisk ? 'MUSTER_NO_SPACE' : 'MUSTER_NO_MEMORY'),
        done,
      )
    if (admission !== 'reserved') return admission === 'refused'
    replica.write(command, (result) => {
      memory.release(bytes, !('condition' in result && result.condition.startsWith('MUSTER_TIMEOUT')))
      if (result.ok) this.#fullStoreReserve.reset()
      if ('condition' in result && result.condition === 'MUSTER_NO_SPACE')
        this.#tryFullStoreReserve(command, bytes, result, done)
      else done(result)
      if (this.#first !== undefined) this.#drainQueue()
    })
    return true
  }

  #tryFullStoreReserve(command: Command, bytes: number, refusal: ReplicaWriteResult, done: WriteCallback): void {
    const { replica } = this.#parts
    const onCompleted: WriteCallback = (result) => {
      this.#fullStoreReserve.release(bytes)
      done(result)
    }
    if (this.#fullStoreReserve.tryAcquire(command, bytes, replica.store.tree.bytes))
      replica.write(command, onCompleted, true)
    else done(refusal)
  }

  #drainQueue(): void {
    // The replica may reject a write synchronously, which would re-enter this method for each queued write.
    if (this.#isDraining) return
    this.#isDraining = true
    const nowMs = this.#parts.clock.monotonicMs()
    for (let first = this.#first; first !== undefined; first = this.#first) {
      if (first.deadlineMs <= nowMs) first.done(requestFailure('MUSTER_NO_LEADER'))
      else if (!this.#trySubmit(first.command, first.done, false)) break
      this.#first = first.next
      if (first.next === undefined) this.#last = undefined
      this.#queuedBytes -= first.bytes
    }
    this.#isDraining = false
  }
}

function charsOf(command: Command): number {
  let chars = 0
  for (const change of keyChangesOf(command))
    chars += change.path.length + ('value' in change ? change.value.length : 0)
  return chars
}
