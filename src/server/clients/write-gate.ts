/**
 * Lets the writes of clients through to the replica as far as there is disk space for them, and memory for what they add.
 *
 * Owns: the line of those that wait for earlier ones to be applied. A write that adds nothing never waits here. Leaves to others: what a write
 * adds (`store/commands/growth.ts`), and whether it may go (`health/memory.ts`, `health/peer-vitals.ts`).
 */

import type { Clock } from '../../replica/ports.ts'
import type { Replica } from '../../replica/replica.ts'
import { overloaded, type ReplicaWriteResult, requestFailure } from '../../replica/requests/waiters.ts'
import { type Command, keyChangesOf } from '../../store/commands/command.ts'
import { addedBytes } from '../../store/commands/command-table.ts'
import { fitsReserve } from '../health/disk-space-rules.ts'
import type { MemoryWatch } from '../health/memory.ts'
import type { PeerVitals } from '../health/peer-vitals.ts'
import { FullStoreReserve } from './full-store-reserve.ts'

export interface WriteGateParts {
  readonly replica: Pick<Replica, 'write' | 'store'>
  readonly memory: Pick<MemoryWatch, 'reserve' | 'release' | 'isLimitedByDisk' | 'limitBytes'>
  readonly vitals: Pick<PeerVitals, 'admitWrite' | 'fallsBehind'>
  readonly clock: Pick<Clock, 'monotonicMs'>
  /** Of keys and values in the line; one more write is refused as overload. The HTTP server bounds their number. */
  readonly heldBytesMax: number
  /** A write that has waited longer when its turn comes is answered as timed out, and is not applied. */
  readonly waitMsMax: number
}

type Done = (answer: ReplicaWriteResult) => void

interface Held {
  readonly command: Command
  readonly done: Done
  readonly bytes: number
  readonly deadlineMs: number
  next: Held | undefined
}

export class WriteGate {
  readonly #parts: WriteGateParts
  /** The line. Empty unless a write that was let through waits for its answer. That answer moves the line on. */
  #first: Held | undefined
  #last: Held | undefined
  readonly #reserve = new FullStoreReserve()
  #heldBytes = 0
  #isMoving = false

  constructor(parts: WriteGateParts) {
    this.#parts = parts
  }

  /** As `Replica.write`. */
  write(command: Command, done: Done): void {
    // The others would apply the write, and its client would time out here. After this refusal, clients of every release ask another member.
    if (this.#parts.vitals.fallsBehind) {
      done(overloaded("the limit of this member's disk or memory"))
      return
    }
    if (!this.#parts.vitals.admitWrite(command)) {
      done(requestFailure('MUSTER_NO_SPACE'))
      return
    }
    if (this.#pass(command, done, this.#first !== undefined)) return
    const { clock, heldBytesMax, waitMsMax } = this.#parts
    const bytes = charsOf(command)
    if (this.#heldBytes + bytes > heldBytesMax) {
      done(requestFailure('MUSTER_OVERLOADED'))
      return
    }
    this.#heldBytes += bytes
    const held: Held = { command, done, bytes, deadlineMs: clock.monotonicMs() + waitMsMax, next: undefined }
    if (this.#last === undefined) this.#first = held
    else this.#last.next = held
    this.#last = held
  }

  /** Hands a write over, or refuses it. False: it has to wait. */
  #pass(command: Command, done: Done, isBehindOthers: boolean): boolean {
    const { replica, memory } = this.#parts
    const bytes = addedBytes(command, replica.store.tree)
    if (bytes === 0) {
      replica.write(command, done)
      return true
    }
    const isTooLarge = memory.isLimitedByDisk && !fitsReserve(charsOf(command), memory.limitBytes)
    const verdict = isTooLarge ? 'refused' : isBehindOthers ? 'later' : memory.reserve(bytes)
    if (verdict === 'refused')
      this.#useReserve(
        command,
        bytes,
        requestFailure(memory.isLimitedByDisk ? 'MUSTER_NO_SPACE' : 'MUSTER_NO_MEMORY'),
        done,
      )
    if (verdict !== 'reserved') return verdict === 'refused'
    replica.write(command, (answer) => {
      memory.release(bytes, !('condition' in answer && answer.condition.startsWith('MUSTER_TIMEOUT')))
      if (answer.ok) this.#reserve.reset()
      if ('condition' in answer && answer.condition === 'MUSTER_NO_SPACE')
        this.#useReserve(command, bytes, answer, done)
      else done(answer)
      if (this.#first !== undefined) this.#moveOn()
    })
    return true
  }

  #useReserve(command: Command, bytes: number, refusal: ReplicaWriteResult, done: Done): void {
    const { replica } = this.#parts
    const answered: Done = (answer) => {
      this.#reserve.release(bytes)
      done(answer)
    }
    if (this.#reserve.take(command, bytes, replica.store.tree.bytes)) replica.write(command, answered, true)
    else done(refusal)
  }

  #moveOn(): void {
    // The replica may refuse at once, which would come back here for each write in the line.
    if (this.#isMoving) return
    this.#isMoving = true
    const nowMs = this.#parts.clock.monotonicMs()
    for (let first = this.#first; first !== undefined; first = this.#first) {
      if (first.deadlineMs <= nowMs) first.done(requestFailure('MUSTER_NO_LEADER'))
      else if (!this.#pass(first.command, first.done, false)) break
      this.#first = first.next
      if (first.next === undefined) this.#last = undefined
      this.#heldBytes -= first.bytes
    }
    this.#isMoving = false
  }
}

function charsOf(command: Command): number {
  let chars = 0
  for (const change of keyChangesOf(command))
    chars += change.path.length + ('value' in change ? change.value.length : 0)
  return chars
}
