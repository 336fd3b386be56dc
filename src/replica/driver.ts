/**
 * The loop around a replica: wake, poll, await the disk, written. The only place with `await` on the write path.
 *
 * Owns: turns and checkpoints as they meet the disk, the ticker, and the end of the process's trust in itself when the disk fails. Leaves
 * to `snapshots.ts` the two slow paths that touch the disk beside the turns. The simulator runs it too, on a loop of its own.
 */
import assert from 'node:assert'
import type { InstallSnapshot } from '../raft/message.ts'
import type { Event } from '../store/events/event.ts'
import type { StoreOptions } from '../store/options.ts'
import type { Disk } from './disk.ts'
import type { Loop } from './ports.ts'
import type { Replica } from './replica.ts'
import { readPast } from './requests/past.ts'
import type { PendingCheckpoint } from './saving/checkpoints.ts'
import { type OpenState, type OutgoingSnapshot, openState, outgoingOf, stageIncoming } from './saving/snapshots.ts'

export interface DriverOptions {
  readonly disk: Disk
  readonly tickMs: number
  readonly storeOptions: StoreOptions
  /** Called once when a turn failed: the disk refused, or an invariant broke. The process must end. */
  readonly onFatal: (error: Error) => void
  /** The state was opened for a snapshot or a backup. */
  readonly opened?: () => void
  /** Default: that of Node.js. */
  readonly loop?: Loop
}

const NODE_LOOP: Loop = {
  next: setImmediate,
  timer: (ms, act) => {
    let timer: NodeJS.Timeout | undefined
    return () => {
      timer = timer?.refresh() ?? setTimeout(act, ms)
    }
  },
  every: (ms, act) => {
    const timer = setInterval(act, ms)
    return () => clearInterval(timer)
  },
}

/** How long followers may not know that an entry is committed when nothing follows it. A watcher there waits for it. */
const LATER_MS = 2

/** Passes of the loop for which an image waits while removed directories are swept. After that it sweeps the rest in one step. */
const SWEEP_PASSES_MAX = 1000

export class Driver {
  readonly #options: DriverOptions
  readonly #loop: Loop
  #replica: Replica | undefined
  #endTicks = (): void => {}
  readonly #setCommitTimer: () => void
  /** The commit index for which that timer runs; undefined while it does not. */
  #owedCommit: number | undefined
  /** Who waits for the disk; let go when it cannot come any more. */
  readonly #awaiting = new Set<() => void>()
  #scheduled = false
  #running = false
  /** Woken during a turn: a client that was answered may at once have asked again. */
  #wanted = false
  #stopping = false
  #failed = false
  #turnEnd: Promise<void> = Promise.resolve()
  /** Of the checkpoint that is being written. Never rejects. */
  #saving: Promise<void> | undefined

  constructor(options: DriverOptions) {
    this.#options = options
    this.#loop = options.loop ?? NODE_LOOP
    this.#setCommitTimer = this.#loop.timer(LATER_MS, this.#tellCommit)
  }

  /** What the replica calls when there is something to do. Everything that arrives in this pass of the loop shares a turn. */
  readonly wake = (): void => {
    if (this.#running) this.#wanted = true
    if (this.#scheduled) return
    this.#scheduled = true
    this.#loop.next(this.#begin)
  }

  /**
   * What the replica calls when followers may hear of a commit in a moment. The next entries usually carry it before. So the wait begins
   * anew with each commit: otherwise it would end between two writes of a steady writer, and cost four messages.
   */
  readonly later = (commitIndex: number): void => {
    if (commitIndex === this.#owedCommit) return
    this.#owedCommit = commitIndex
    this.#setCommitTimer()
  }

  start(replica: Replica): void {
    this.#replica = replica
    this.#endTicks = this.#loop.every(this.#options.tickMs, () => replica.tick())
    this.wake()
  }

  /** Saves all that was applied, then ends the loop. Nothing is polled afterwards. */
  async stop(): Promise<void> {
    if (this.#stopping) return
    await this.#until((replica, done) => replica.requestCheckpoint(done))
    await this.#until((replica, done) => replica.requestFlush(done))
    this.#stopping = true
    this.#endTicks()
    await this.#turnEnd
    await this.#saving
    this.#letGo()
  }

  /** Writes the state anew from memory, and drops the log that it covers. For a disk on which either is damaged. */
  async repair(): Promise<void> {
    this.#options.disk.renewLog()
    await this.#until((replica, done) => replica.requestCheckpoint(done, true))
    await this.#until((replica, done) => replica.requestFlush(done))
  }

  /**
   * Opens what this member can send as a snapshot: at least as new as everything applied when it was called. Undefined: the term of
   * the offer is over.
   */
  async openSnapshot(offer: InstallSnapshot): Promise<OutgoingSnapshot | undefined> {
    return outgoingOf(await this.openState(), offer)
  }

  /** The state, at least as new as everything applied when it was called. */
  async openState(): Promise<OpenState> {
    const replica = this.#replica
    assert(replica !== undefined, 'a driver is started before it is asked for its state')
    for (let passes = 0; replica.store.sweeping && passes < SWEEP_PASSES_MAX; passes += 1) await this.#nextPass()
    this.#options.opened?.()
    return openState(replica, this.#options.disk, this.#nextPass)
  }

  /** See `past.ts`. */
  readPast(index: number): AsyncIterable<readonly Event[]> {
    assert(this.#replica !== undefined, 'a driver is started before it is asked for its past')
    return readPast(this.#replica.store, this.#options.disk, index)
  }

  /**
   * Stages a snapshot that is being received and offers it to the core.
   *
   * @returns whether the core took it. Rejects when the stream is damaged or cut short.
   */
  async stage(message: InstallSnapshot, chunks: AsyncIterable<Buffer>): Promise<boolean> {
    const replica = this.#replica
    if (replica === undefined || this.#stopping) return false
    const { disk, storeOptions } = this.#options
    return stageIncoming(replica, disk, message, chunks, storeOptions)
  }

  /** Resolves when the replica has done what `ask` asks for, or no turn can run any more. */
  async #until(ask: (replica: Replica, done: () => void) => void): Promise<void> {
    const replica = this.#replica
    if (replica === undefined || this.#failed || this.#stopping) return
    await new Promise<void>((resolve) => {
      const done = (): void => {
        this.#awaiting.delete(done)
        resolve()
      }
      this.#awaiting.add(done)
      ask(replica, done)
    })
  }

  #letGo(): void {
    for (const done of [...this.#awaiting]) done()
  }

  readonly #nextPass = (): Promise<void> => new Promise((resolve) => this.#loop.next(resolve))

  readonly #tellCommit = (): void => {
    this.#owedCommit = undefined
    this.#replica?.tellCommit()
  }

  readonly #begin = (): void => {
    this.#scheduled = false
    if (this.#running) {
      this.#overlap()
      return
    }
    this.#running = true
    this.#turnEnd = this.#turns()
  }

  #overlap(): void {
    if (this.#stopping || this.#failed) return
    try {
      if (this.#replica?.overlap() === true) this.#replica.answer()
    } catch (error) {
      this.#fail(error)
    }
  }

  async #turns(): Promise<void> {
    const replica = this.#replica
    try {
      while (replica !== undefined && !this.#stopping && !this.#failed) {
        this.#wanted = false
        const write = replica.poll()
        if (write === undefined) {
          replica.answer()
          if (this.#wanted) continue
          break
        }
        const writing = this.#options.disk.write(write, write.sync)
        replica.answer()
        if (write.sync) await writing
        if (this.#failed) break
        replica.written()
        if (write.checkpoint !== undefined) {
          // Only where the disk falls far behind is one still being written (`checkpoints.ts`).
          if (this.#saving !== undefined) await this.#saving
          if (!this.#failed) this.#saving = this.#save(write.checkpoint)
        }
        if (replica.store.sweeping) await this.#nextPass()
      }
    } catch (error) {
      this.#fail(error)
    } finally {
      this.#running = false
    }
  }

  async #save(checkpoint: PendingCheckpoint): Promise<void> {
    try {
      checkpoint.ended(await this.#options.disk.checkpoint(checkpoint))
      this.wake()
    } catch (error) {
      this.#fail(error)
    }
    this.#saving = undefined
  }

  #fail(error: unknown): void {
    if (this.#failed) return
    this.#failed = true
    this.#endTicks()
    this.#letGo()
    this.#options.onFatal(error instanceof Error ? error : new Error(String(error)))
  }
}
