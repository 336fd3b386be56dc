/**
 * One simulated member: the real replica and driver, on a simulated disk, clocks and event loop.
 *
 * Handles starting from disk, crashes, pauses, the scrub, and the view that checkers get of each replica iteration. Other files handle the
 * network, the clients and the fault schedule.
 */

import type { Storage } from '../../src/disk/storage.ts'
import type { Log } from '../../src/platform/logger.ts'
import { isMember } from '../../src/raft/membership.ts'
import type { Message } from '../../src/raft/message.ts'
import type { MemberId } from '../../src/raft/types.ts'
import type { StoredMemberState } from '../../src/replica/disk.ts'
import { Driver } from '../../src/replica/driver.ts'
import type { DiskWrite } from '../../src/replica/iteration/disk-write.ts'
import { singleMemberBindings } from '../../src/replica/membership/binding-table.ts'
import type { Transport } from '../../src/replica/ports.ts'
import { Replica } from '../../src/replica/replica.ts'
import { saveState } from '../../src/replica/saving/save-state.ts'
import { toSingleMemberCluster } from '../../src/replica/start/force-new-cluster.ts'
import type { StoreOptions } from '../../src/store/options.ts'
import type { WatchedMember } from './checker.ts'
import type { SimMachineClock } from './clocks.ts'
import type { SimDisk } from './disk.ts'
import { SimFailure } from './failure.ts'
import type { Judge } from './judge.ts'
import type { Platter } from './platter.ts'
import type { Prng } from './prng.ts'
import { SimProcess } from './process.ts'
import { replicaSettings, TICK_MS, type WorldSettings } from './settings.ts'
import type { Timeline } from './timeline.ts'
import type { Moment } from './world.ts'

export interface SimMemberParts {
  readonly id: MemberId
  readonly name: string
  readonly timeline: Timeline
  readonly random: Prng
  readonly disk: SimDisk
  readonly clock: SimMachineClock
  /** For the process that starts now. */
  readonly settings: () => WorldSettings
  /** The level of the cluster that members agree to now. */
  readonly agreedLevel: () => number
  readonly network: Pick<Transport, 'send' | 'sendSnapshot'>
  /** It has applied its own removal. */
  readonly removed: (member: SimMember) => void
  /** It has applied that the cluster let it go. */
  readonly letGo: (member: SimMember) => void
  readonly moment: (what: Moment) => void
  /** A turn failed: the process would end. */
  readonly failed: (error: Error) => void
  readonly log: Log
  readonly judge: Judge
}

/** Turns at one moment after which a member counts as spinning. */
const TURNS_MAX = 2000
/** Requests of one process; the numbers of the next begin behind. */
const SEQS_PER_LIFE = 1_000_000
const SCRUB_MS_MAX = 300

/** What there is while a process runs. */
interface Running {
  readonly process: SimProcess
  readonly storage: Storage
  readonly driver: Driver
  readonly replica: Replica
}

export class SimMember implements WatchedMember {
  readonly id: MemberId
  readonly name: string
  readonly disk: SimDisk
  readonly clock: SimMachineClock
  /** Whom this process dials, and who dialled it. */
  readonly #remotes = new Set<MemberId>()
  readonly #guests = new Set<MemberId>()
  readonly #parts: SimMemberParts
  #life = 0
  #lives = 0
  #running: Running | undefined
  /** Its first state, until that is on its disk. */
  #fresh: StoredMemberState | undefined
  /** How many turns were taken at which moment. */
  #turns = { atMs: 0, count: 0 }

  constructor(parts: SimMemberParts) {
    this.#parts = parts
    this.id = parts.id
    this.name = parts.name
    this.disk = parts.disk
    this.clock = parts.clock
  }

  /** Number of the process that runs; 0 when none does. */
  get life(): number {
    return this.#life
  }

  get platter(): Platter {
    return this.disk.platter
  }

  get isUp(): boolean {
    return this.#running !== undefined
  }

  get isPaused(): boolean {
    return this.#running?.process.isPaused === true
  }

  /** The replica of the running process; undefined when none runs. */
  get replica(): Replica | undefined {
    return this.#running?.replica
  }

  /** The driver of the running process; undefined when none runs. */
  get driver(): Driver | undefined {
    return this.#running?.driver
  }

  /** Its first start writes this to the disk, as `server/start/start-state.ts` does. */
  format(fresh: StoredMemberState): void {
    this.#fresh = fresh
  }

  /** Which saved state counts; another one after each snapshot. */
  get generation(): number | undefined {
    return this.#running?.storage.metadata.generation
  }

  /** What its disk holds becomes a cluster of its own, as `server/start/start-state.ts` has it with `--force-new-cluster`. */
  async refound(peerUrls: readonly string[]): Promise<void> {
    const { timeline, settings } = this.#parts
    const disk = await this.disk.offline()
    const state = await disk.load({ history: settings().history })
    if (state === undefined) throw new TypeError('a member is formatted before it is refounded')
    await saveState(disk, { ...state, raft: toSingleMemberCluster(state.raft, state.store, peerUrls, timeline.nowMs) })
    await disk.close()
  }

  /** A process starts from what the disk holds. Returns false when it refuses to: the member was removed, and is let go. */
  async start(): Promise<boolean> {
    const { random, timeline, judge, log } = this.#parts
    const settings = this.#parts.settings()
    const process = new SimProcess(timeline, random, this.clock.rate)
    if (this.#fresh !== undefined) {
      const first = await this.disk.offline()
      await first.load()
      await saveState(first, this.#fresh)
      await first.close()
      this.#fresh = undefined
    }
    const disk = await this.disk.open(process)
    const storeOptions: StoreOptions = { history: settings.history, historyReader: disk, nextPass: process.nextPass }
    const state = await disk.load(storeOptions)
    if (state === undefined) throw new TypeError('a member is formatted before it starts')
    const { raft: restored, store } = state
    this.platter.begin(disk.metadata, restored)
    if (store.members.isRemoved(this.id) && !isMember(restored.membership, this.id)) return false
    this.#life = ++this.#lives
    judge.started(this, store, restored.entries, () => timeline.nowMs)
    const driver = new Driver({ disk, tickMs: TICK_MS, storeOptions, onFatal: this.#parts.failed, loop: process })
    const replica = new Replica({
      settings: replicaSettings(settings, this.id, random.float),
      restored,
      // Disks keep their ids here. `lifecycle/` is where they do not.
      bindings: singleMemberBindings('f1', this.id, 'd1'),
      store,
      transport: {
        send: (messages) => this.#parts.network.send(messages.filter(({ to }) => this.#mayReach(to))),
        setRemotes: (remotes) => this.#setRemotes(remotes.keys()),
        sendSnapshot: (to, message) => this.#parts.network.sendSnapshot(to, message),
      },
      clock: this.clock.newProcess(random.below(1000)),
      log,
      firstSeq: this.#lives * SEQS_PER_LIFE + 1,
      wake: driver.wake,
      scheduleCommitBroadcast: driver.scheduleCommitBroadcast,
      agreedLevel: this.#parts.agreedLevel,
      onRemoved: () => this.#parts.removed(this),
    })
    this.#guests.clear()
    this.#setRemotes(replica.members.remotes().keys())
    this.#observe(replica)
    this.#running = { process, storage: disk, driver, replica }
    driver.start(replica)
    if (this.disk.isDamaged) this.scrub()
    return true
  }

  /** Soon the running process reads its disk again, and repairs it until it is whole, as `server/health/scrub.ts` does. */
  scrub(): void {
    if (this.#running === undefined) return
    const { process, storage, driver, replica } = this.#running
    const pass = async (): Promise<void> => {
      const { history } = replica.store
      const { damage, lostUpToIndex } = await storage.verify(() => new Promise((resolve) => process.nextPass(resolve)))
      history.clearUpTo(lostUpToIndex)
      if (damage !== undefined) return driver.repair().then(later)
      this.disk.isDamaged = false
      this.#parts.log.info({}, 'the data on the disk are whole')
    }
    const later = (): void => {
      process.after(this.#parts.random.between(0, SCRUB_MS_MAX), () => void pass().catch(this.#parts.failed))
    }
    later()
  }

  /** The process is gone, with everything that was not on the platter. Returns how many writes were under way. */
  crash(): number {
    this.#running?.process.end()
    this.#running = undefined
    this.#life = 0
    this.#parts.judge.crashed(this)
    return this.disk.crash()
  }

  /** The process does nothing from now on. */
  pause(): void {
    this.#running?.process.pause()
  }

  resume(): void {
    this.#running?.process.resume()
  }

  /** Runs `what` with the replica of the present process: now, after a pause, or never when it ends first. */
  when(what: (replica: Replica) => void): void {
    const running = this.#running
    running?.process.run(() => what(running.replica))
  }

  /** Members that were removed are turned away; those that nobody told of yet are answered (`peer/handshake.ts`). */
  deliver(messages: readonly Message[]): void {
    this.when((replica) => {
      const welcome = messages.filter(({ from }) => {
        return replica.members.receivesLog(from) || !replica.store.members.isRemoved(from)
      })
      for (const message of welcome) {
        this.#guests.add(message.from)
        this.#parts.judge.received(this, message, this.#parts.timeline.nowMs)
      }
      replica.receive(welcome)
    })
  }

  #mayReach(to: MemberId): boolean {
    return this.#remotes.has(to) || this.#guests.has(to)
  }

  #setRemotes(ids: Iterable<MemberId>): void {
    this.#remotes.clear()
    for (const id of ids) this.#remotes.add(id)
  }

  /** Checkers see each turn as it is handed to the driver, which knows nothing of them. */
  #observe(replica: Replica): void {
    const { judge, moment, timeline } = this.#parts
    const poll = replica.poll.bind(replica)
    replica.poll = (): DiskWrite | undefined => {
      this.#countTurn()
      const { role } = replica.roleView
      const { commitIndex, members } = replica
      const { membership } = members
      const write = poll()
      if (role !== 'leader' && replica.roleView.role === 'leader') moment('elected')
      else if (role === 'leader' && replica.commitIndex > commitIndex) moment('committed')
      if (membership !== members.membership) moment('changed')
      if (!replica.members.receivesLog(this.id)) this.#parts.letGo(this)
      const status = replica.status()
      if (write !== undefined) judge.turned(this, write, status, timeline.nowMs)
      judge.polled(this, status, timeline.nowMs)
      return write
    }
    const overlap = replica.workDuringWrite.bind(replica)
    replica.workDuringWrite = (): boolean => {
      const { commitIndex, lastIndex } = replica.status()
      if (!overlap()) return false
      if (replica.commitIndex > commitIndex) moment('committed')
      judge.overlapped(this, lastIndex, replica.status(), timeline.nowMs)
      return true
    }
  }

  #countTurn(): void {
    const { nowMs } = this.#parts.timeline
    if (nowMs !== this.#turns.atMs) this.#turns = { atMs: nowMs, count: 0 }
    if (++this.#turns.count > TURNS_MAX) {
      throw new SimFailure('no progress', `${this.name} took ${TURNS_MAX} turns without a rest`)
    }
  }
}
