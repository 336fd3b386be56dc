/**
 * What all members keep telling each other: their room on the disk and in memory, and their clocks.
 *
 * Owns: when the others are asked, what each said last, and whether together they have room for a larger store. Leaves to others: this
 * member's own room (`disk-space.ts`, `memory.ts`), which clock counts (`cluster-time.ts`), refusing (the replica).
 *
 * Each member decides for its own clients. Whoever runs short tells the others at once, so that all refuse within a moment.
 */
import type { PeerIdentity, PeerTls } from '../../peer/options.ts'
import { ReportClient } from '../../peer/report-client.ts'
import { ROOM_STAGES, type RoomStage, type Vitals, type VitalsPort } from '../../peer/vitals.ts'
import type { Message } from '../../raft/message.ts'
import type { MemberId } from '../../raft/types.ts'
import type { Clock } from '../../replica/ports.ts'
import type { Replica } from '../../replica/replica.ts'
import type { ClusterTime } from './cluster-time.ts'
import type { SpaceWatch } from './disk-space.ts'
import { isFull } from './disk-space-rules.ts'
import type { MemoryWatch } from './memory.ts'

/** Between two rounds, milliseconds: while all have room, and while one has not. */
const ROUND_MS = 5_000
const SHORT_ROUND_MS = 1_000
const ANSWER_MS_MAX = 2_000
/** Who was not heard for so long does not count as one that has room, milliseconds. */
const SILENT_MS = 12_000
/** An answer that took longer tells nothing of a clock, milliseconds. */
const CLOCK_ROUND_TRIP_MS_MAX = 500

const NO_ROOM =
  'too few members have room: writes that need more of it are refused until keys are deleted, or the members that warn get more disk, quota or memory. Everything else goes on'
const NO_MEMORY =
  'a member has no memory for more keys: writes that need more of it are refused until keys are deleted, or all members have more memory. Everything else goes on'

const SMALL_DISK =
  'the disk of a member is too small for more keys: writes that need more room are refused until keys are deleted, or the member that warns gets a larger disk. Everything else goes on'

export interface PeerVitalsParts {
  readonly replica: Pick<Replica, 'id' | 'alarms' | 'roleView' | 'handOver' | 'commitIndex'> & {
    readonly store: Pick<Replica['store'], 'appliedIndex'>
    readonly members: Pick<Replica['members'], 'membership' | 'remotes'>
  }
  readonly space: Pick<SpaceWatch, 'stage' | 'limitBytes' | 'isShort'>
  readonly memory: Pick<MemoryWatch, 'stage' | 'isFull' | 'ownLimitBytes' | 'share' | 'isLimitedByDisk'>
  readonly time: ClusterTime
  readonly clock: Pick<Clock, 'wallMs'>
  readonly identity: PeerIdentity
  readonly tls: PeerTls | undefined
}

interface Neighbour {
  readonly line: ReportClient
  readonly urls: string
}

interface Heard extends Omit<Vitals, 'wallMs'> {
  readonly atMs: number
}

export class PeerVitals implements VitalsPort {
  readonly #parts: PeerVitalsParts
  readonly #lines = new Map<MemberId, Neighbour>()
  /** `older`: its release does not tell, and is taken for one with room. */
  readonly #heard = new Map<MemberId, Heard>()
  readonly #beganMs = performance.now()
  #timer: NodeJS.Timeout | undefined
  #isAsking = false
  #isWanted = false
  #hasEnded = false
  #hasSpace = true

  constructor(parts: PeerVitalsParts) {
    this.#parts = parts
  }

  /** Whether the members have room for a larger store. */
  readonly hasSpace = (): boolean => this.#hasSpace

  /** Whether this member takes no changes for now: it has no room for them, and the others go on without it. */
  get isAside(): boolean {
    return this.#room === 'out' && this.#hasSpace
  }

  /**
   * What this member takes of what others send. Entries that it has no room for are as if lost on the way: the leader sends them again, and
   * once there is room the member catches up. It would end at the next write otherwise, and could not even say why.
   */
  admit(messages: readonly Message[]): readonly Message[] {
    const { replica, space } = this.#parts
    // The log cannot be trimmed beyond what is applied. So a follower that is slower than the majority would fill its disk with it.
    const isPilingUp = space.isShort && replica.store.appliedIndex < replica.commitIndex
    if (!this.isAside && !isPilingUp) return messages
    return messages.filter((message) => message.kind !== 'append' || message.entries.length === 0)
  }

  begin(): void {
    void this.ask()
  }

  end(): void {
    this.#hasEnded = true
    clearTimeout(this.#timer)
    for (const { line } of this.#lines.values()) void line.close()
  }

  exchange(from: MemberId, vitals: Vitals): Vitals {
    this.#hear(from, vitals)
    this.#judge()
    return this.#own()
  }

  /** Tells all others how this member is, and hears the same of them. */
  async ask(): Promise<void> {
    this.#judge()
    if (this.#isAsking || this.#hasEnded) {
      this.#isWanted = true
      return
    }
    this.#isAsking = true
    this.#isWanted = false
    clearTimeout(this.#timer)
    this.#meet()
    await Promise.all([...this.#lines].map(([id, { line }]) => this.#askOne(id, line)))
    this.#isAsking = false
    if (this.#hasEnded) return
    this.#judge()
    const isShort = [this.#room, ...[...this.#heard.values()].map(({ room }) => room)].some((room) => room !== 'ample')
    const restMs = this.#isWanted ? 0 : isShort ? SHORT_ROUND_MS : ROUND_MS
    this.#timer = setTimeout(() => void this.ask(), restMs).unref()
  }

  async #askOne(id: MemberId, line: ReportClient): Promise<void> {
    const askedMs = performance.now()
    const answer = await line.exchange(this.#own(), ANSWER_MS_MAX)
    if (answer === 'older') this.#hear(id, { room: 'ample' })
    if (typeof answer === 'string') return
    this.#hear(id, answer)
    const tookMs = performance.now() - askedMs
    if (tookMs <= CLOCK_ROUND_TRIP_MS_MAX) this.#parts.time.note(id, answer.wallMs + tookMs / 2)
  }

  /** Of disk and memory, whichever is shorter. */
  get #room(): RoomStage {
    const { space, memory } = this.#parts
    return ROOM_STAGES.indexOf(memory.stage) > ROOM_STAGES.indexOf(space.stage) ? memory.stage : space.stage
  }

  #own(): Vitals {
    const { clock, memory, space } = this.#parts
    const storeLimit = Math.min(memory.ownLimitBytes, space.limitBytes ?? Number.POSITIVE_INFINITY)
    return {
      room: this.#room,
      wallMs: clock.wallMs(),
      storeLimit,
      ...(storeLimit < memory.ownLimitBytes && { limitedBy: 'disk' }),
    }
  }

  #hear(id: MemberId, told: Omit<Heard, 'atMs'>): void {
    this.#heard.set(id, { ...told, atMs: performance.now() })
  }

  #judge(): void {
    const { replica, memory } = this.#parts
    const { voters } = replica.members.membership
    const nowMs = performance.now()
    const stageOf = (id: MemberId): RoomStage | undefined => {
      if (id === replica.id) return this.#room
      const heard = this.#heard.get(id)
      // Who has just started has heard nobody yet.
      if (nowMs - (heard?.atMs ?? this.#beganMs) > SILENT_MS) return undefined
      return heard?.room ?? 'ample'
    }
    this.#hasSpace = !isFull(voters, stageOf)
    // A member that is down counts too: it has to hold the store when it comes back.
    memory.share(voters.length, [this.#own(), ...voters.flatMap((id) => this.#heard.get(id) ?? [])])
    // A leader cannot but write.
    if (this.isAside && replica.roleView.role === 'leader') replica.handOver()
    if (this.#hasSpace && !memory.isFull) replica.alarms.clear('MUSTER_NO_SPACE')
    else
      replica.alarms.warn('MUSTER_NO_SPACE', !memory.isFull ? NO_ROOM : memory.isLimitedByDisk ? SMALL_DISK : NO_MEMORY)
  }

  /** Has a line to everybody else who gets the log. */
  #meet(): void {
    const { replica, identity, tls, time } = this.#parts
    const remotes = replica.members.remotes()
    for (const [id, { line, urls }] of this.#lines) {
      if (remotes.get(id)?.join() === urls) continue
      void line.close()
      this.#lines.delete(id)
    }
    for (const id of this.#heard.keys()) if (!remotes.has(id)) this.#heard.delete(id)
    time.keep(new Set(remotes.keys()))
    for (const [id, urls] of remotes) {
      if (this.#lines.has(id)) continue
      this.#lines.set(id, { line: new ReportClient({ id, urls, identity, tls }), urls: urls.join() })
    }
  }
}
