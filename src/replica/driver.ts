/**
 * The I/O loop around a replica: wake, poll, await the disk, report the write. It has the only `await` of the write path.
 *
 * It also runs the ticker, writes checkpoints and reports fatal disk errors. `snapshots.ts` handles snapshots in the background. The
 * simulator runs this class on its own event loop.
 */
import assert from 'node:assert'
import type { InstallSnapshot } from '../raft/message.ts'
import type { Event } from '../store/events/event.ts'
import type { StoreOptions } from '../store/options.ts'
import type { Disk } from './disk.ts'
import { COMMIT_DELAY_MS } from './leader/commit-announcer.ts'
import type { EventLoop } from './ports.ts'
import type { Replica } from './replica.ts'
import { readPastEvents } from './requests/past-events.ts'
import type { PendingCheckpoint, RepairReason } from './saving/checkpoints.ts'
import {
  type OpenedSnapshot,
  openStateView,
  type StateView,
  stageIncomingSnapshot,
  toOutgoingSnapshot,
} from './saving/snapshots.ts'

export interface DriverOptions {
  readonly disk: Disk
  readonly tickMs: number
  readonly storeOptions: StoreOptions
  /** Called once if an iteration fails, because of a disk error or a broken invariant. The process must exit. */
  readonly onFatal: (error: Error) => void
  /** Called when the state is opened for a snapshot or a backup. */
  readonly onStateOpened?: () => void
  /** Defaults to the Node.js event loop. */
  readonly loop?: EventLoop
}

const NODE_LOOP: EventLoop = {
  nextPass: setImmediate,
  createTimer: (ms, callback) => {
    let timer: NodeJS.Timeout | undefined
    return () => {
      timer = timer?.refresh() ?? setTimeout(callback, ms)
    }
  },
  every: (ms, callback) => {
    const timer = setInterval(callback, ms)
    return () => clearInterval(timer)
  },
}

/**
 * Event loop passes for which `openStateView` waits while the contents of removed directories are cleaned up (swept). After that, the rest
 * is swept in one step.
 */
const SWEEP_PASSES_MAX = 1000

export class Driver {
  readonly #options: DriverOptions
  readonly #loop: EventLoop
  #replica: Replica | undefined
  #stopTicker = (): void => {}
  #ticksPerCall = 0
  readonly #setCommitTimer: () => void
  /** The commit index for which the broadcast timer runs; undefined while it is stopped. */
  #unsentCommitIndex: number | undefined
  /** Callbacks that wait for the disk. They are also released when the loop stops or fails. */
  readonly #diskWaiters = new Set<() => void>()
  #scheduled = false
  #running = false
  /** Set by a wake-up during an iteration, for example when a client sends its next request right after a response. */
  #wokenWhileRunning = false
  #stopping = false
  #failed = false
  #loopDone: Promise<void> = Promise.resolve()
  /** The checkpoint write in progress. Never rejects. */
  #checkpointWrite: Promise<void> | undefined

  constructor(options: DriverOptions) {
    this.#options = options
    this.#loop = options.loop ?? NODE_LOOP
    this.#setCommitTimer = this.#loop.createTimer(COMMIT_DELAY_MS, this.#broadcastCommit)
  }

  /** The replica calls this when it has work. All input that arrives in this event loop pass shares one iteration. */
  readonly wake = (): void => {
    if (this.#running) this.#wokenWhileRunning = true
    if (this.#scheduled) return
    this.#scheduled = true
    this.#loop.nextPass(this.#onWake)
  }

  /**
   * The replica calls this when followers have not been sent a commit index yet. That happens during a run of writes, whose next entries
   * carry it. Each commit restarts the timer, which would otherwise fire between two writes of the run and cost four messages.
   */
  readonly scheduleCommitBroadcast = (commitIndex: number): void => {
    if (commitIndex === this.#unsentCommitIndex) return
    this.#unsentCommitIndex = commitIndex
    this.#setCommitTimer()
  }

  start(replica: Replica): void {
    this.#replica = replica
    this.#updateTicker(replica)
    this.wake()
  }

  /** Saves all that was applied, then ends the loop. Nothing is polled afterwards. */
  async stop(): Promise<void> {
    if (this.#stopping) return
    await this.#requestAndWait((replica, done) => replica.requestCheckpoint(done))
    await this.#requestAndWait((replica, done) => replica.requestFlush(done))
    this.#stopping = true
    this.#stopTicker()
    await this.#loopDone
    await this.#checkpointWrite
    this.#releaseWaiters()
  }

  /**
   * Rewrites the state from memory, and drops the log that it covers. It waits for disk space.
   *
   * @returns false if the loop has stopped or failed, so that the rewrite may be incomplete.
   */
  async repair(reason: RepairReason = 'damage'): Promise<boolean> {
    this.#options.disk.rotateLog()
    await this.#requestAndWait((replica, done) => replica.requestCheckpoint(done, reason))
    await this.#requestAndWait((replica, done) => replica.requestFlush(done))
    return !this.#failed && !this.#stopping
  }

  /**
   * Opens a snapshot to send, at least as new as everything applied at the time of the call. Resolves with undefined if the offer's term
   * has ended.
   */
  async openSnapshot(offer: InstallSnapshot): Promise<OpenedSnapshot | undefined> {
    return toOutgoingSnapshot(await this.openStateView(), offer)
  }

  /** Opens a point-in-time view of the state, at least as new as everything applied at the time of the call. */
  async openStateView(): Promise<StateView> {
    const replica = this.#replica
    assert(replica !== undefined, 'the driver must be started before a state view is opened')
    for (let passes = 0; replica.store.isSweeping && passes < SWEEP_PASSES_MAX; passes += 1) await this.#nextLoopPass()
    this.#options.onStateOpened?.()
    return openStateView(replica, this.#options.disk, this.#nextLoopPass)
  }

  /** Reads the past events below `index`, newest first. */
  readPastEvents(index: number): AsyncIterable<readonly Event[]> {
    assert(this.#replica !== undefined, 'the driver must be started before past events are read')
    return readPastEvents(this.#replica.store, this.#options.disk, index)
  }

  /**
   * Saves an incoming snapshot beside the live state, and offers it to the Raft core.
   *
   * @returns Whether the core accepted it. Rejects if the stream is damaged or truncated.
   */
  async stageSnapshot(message: InstallSnapshot, chunks: AsyncIterable<Buffer>): Promise<boolean> {
    const replica = this.#replica
    if (replica === undefined || this.#stopping) return false
    const { disk, storeOptions } = this.#options
    return stageIncomingSnapshot(replica, disk, message, chunks, storeOptions)
  }

  /** Resolves when the replica has completed `request`, or when the loop has stopped or failed. */
  async #requestAndWait(request: (replica: Replica, done: () => void) => void): Promise<void> {
    const replica = this.#replica
    if (replica === undefined || this.#failed || this.#stopping) return
    await new Promise<void>((resolve) => {
      const done = (): void => {
        this.#diskWaiters.delete(done)
        resolve()
      }
      this.#diskWaiters.add(done)
      request(replica, done)
    })
  }

  #updateTicker(replica: Replica): void {
    if (replica.ticksPerCall === this.#ticksPerCall) return
    this.#ticksPerCall = replica.ticksPerCall
    this.#stopTicker()
    this.#stopTicker = this.#loop.every(this.#options.tickMs * this.#ticksPerCall, () => replica.tick())
  }

  #releaseWaiters(): void {
    for (const done of [...this.#diskWaiters]) done()
  }

  readonly #nextLoopPass = (): Promise<void> => new Promise((resolve) => this.#loop.nextPass(resolve))

  readonly #broadcastCommit = (): void => {
    this.#unsentCommitIndex = undefined
    this.#replica?.broadcastCommit()
  }

  readonly #onWake = (): void => {
    this.#scheduled = false
    if (this.#running) {
      this.#workDuringWrite()
      return
    }
    this.#running = true
    this.#loopDone = this.#runIterations()
  }

  #workDuringWrite(): void {
    if (this.#stopping || this.#failed) return
    try {
      if (this.#replica?.workDuringWrite() === true) this.#replica.flushResults()
    } catch (error) {
      this.#fail(error)
    }
  }

  async #runIterations(): Promise<void> {
    const replica = this.#replica
    try {
      while (replica !== undefined && !this.#stopping && !this.#failed) {
        this.#wokenWhileRunning = false
        const write = replica.poll()
        this.#updateTicker(replica)
        if (write === undefined) {
          replica.flushResults()
          if (this.#wokenWhileRunning) continue
          break
        }
        const writing = this.#options.disk.write(write, write.sync)
        replica.flushResults()
        if (write.sync) await writing
        if (this.#failed) break
        replica.markWritten()
        if (write.checkpoint !== undefined) {
          // An earlier checkpoint is still being written only if the disk is far behind (`checkpoints.ts`).
          if (this.#checkpointWrite !== undefined) await this.#checkpointWrite
          if (!this.#failed) this.#checkpointWrite = this.#saveCheckpoint(write.checkpoint)
        }
        if (replica.store.isSweeping) await this.#nextLoopPass()
      }
    } catch (error) {
      this.#fail(error)
    } finally {
      this.#running = false
    }
  }

  async #saveCheckpoint(checkpoint: PendingCheckpoint): Promise<void> {
    try {
      checkpoint.onFinished(await this.#options.disk.checkpoint(checkpoint))
      this.wake()
    } catch (error) {
      this.#fail(error)
    }
    this.#checkpointWrite = undefined
  }

  #fail(error: unknown): void {
    if (this.#failed) return
    this.#failed = true
    this.#stopTicker()
    this.#releaseWaiters()
    this.#options.onFatal(error instanceof Error ? error : new Error(String(error)))
  }
}
