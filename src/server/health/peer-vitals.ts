/**
 * What all members keep telling each other: their room on the disk and in memory, and their clocks.
 *
 * Owns: when the others are asked, what each said last, and which writes they have room for together. Leaves to others: this
 * member's own room (`disk-space.ts`, `memory.ts`), which clock counts (`cluster-time.ts`), refusing (the replica).
 *
 * Each member decides for its own clients. Whoever runs short tells the others at once, so that all refuse within a moment.
 */

import { type PeerClient, PeerClients } from '../../peer/client.ts'
import type { PeerIdentity, PeerTls } from '../../peer/options.ts'
import {
  CAPACITY_STAGES,
  type CapacityStage,
  type MemberVitals,
  type VitalsPort,
  type WriteAllowance,
} from '../../peer/vitals.ts'
import type { Message } from '../../raft/message.ts'
import type { MemberId, Proposal } from '../../raft/types.ts'
import type { Clock } from '../../replica/ports.ts'
import type { Replica } from '../../replica/replica.ts'
import type { Command } from '../../store/commands/command.ts'
import { encodeCommand } from '../../store/commands/command-codec.ts'
import type { ClusterTime } from './cluster-time.ts'
import type { SpaceWatch } from './disk-space.ts'
import { isFull } from './disk-space-rules.ts'
import type { MemoryWatch } from './memory.ts'
import { allowanceNeededBy, clusterAllowanceOf, deletesKeys, isDeleteEntry, permits } from './write-allowance.ts'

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

const FULL_DISKS = {
  small:
    'too few members have room to compact their data: new keys and large writes are refused until keys are deleted, or the members that warn get more disk space',
  deletes:
    'the disks of too many members are full: all writes except deletes are refused until keys are deleted, or the members that warn get more disk space',
} as const satisfies Record<Exclude<WriteAllowance, 'all'>, string>

export interface PeerVitalsParts {
  readonly replica: Pick<Replica, 'id' | 'alarms' | 'roleView' | 'handOver' | 'commitIndex'> & {
    readonly store: Pick<Replica['store'], 'appliedIndex'>
    readonly members: Pick<Replica['members'], 'membership' | 'remotes'>
  }
  readonly space: Pick<SpaceWatch, 'stage' | 'limitBytes' | 'isShort' | 'allowance' | 'claim' | 'lacksRoomForCopy'>
  readonly memory: Pick<MemoryWatch, 'stage' | 'isFull' | 'ownLimitBytes' | 'share' | 'isLimitedByDisk'>
  readonly time: ClusterTime
  readonly clock: Pick<Clock, 'wallMs'>
  readonly identity: PeerIdentity
  readonly tls: PeerTls | undefined
}

interface Heard extends Omit<MemberVitals, 'wallMs'> {
  readonly atMs: number
}

export class PeerVitals implements VitalsPort {
  readonly #parts: PeerVitalsParts
  readonly #peers: PeerClients
  readonly #heard = new Map<MemberId, Heard>()
  readonly #beganMs = performance.now()
  #timer: NodeJS.Timeout | undefined
  #isAsking = false
  #isWanted = false
  #hasEnded = false
  #hasSpace = true
  #clusterAllowance: WriteAllowance = 'all'

  constructor(parts: PeerVitalsParts) {
    this.#parts = parts
    this.#peers = new PeerClients(parts)
  }

  /** Whether the members have room for a larger store. */
  readonly hasSpace = (): boolean => this.#hasSpace

  /** Whether this member takes no changes for now: it has no memory for them, and the others go on without it. */
  get isAside(): boolean {
    return this.#parts.memory.stage === 'out' && this.#hasSpace
  }

  /** Whether this member drops entries, for want of memory or disk, while a majority goes on. It can then neither lead nor answer a write. */
  get fallsBehind(): boolean {
    return this.isAside || this.#isOutpaced
  }

  /** Whether this member and a majority have the disk space for a write of one of this member's clients. If so, the space is claimed. */
  admitWrite(command: Command): boolean {
    const { space } = this.#parts
    if (!space.isShort && this.#clusterAllowance === 'all') return true
    const bytes = encodeCommand(command).length
    const needed = allowanceNeededBy(command, bytes)
    if (!permits(space.allowance, needed) || !permits(this.#clusterAllowance, needed)) return false
    return space.claim(bytes, needed !== 'deletes')
  }

  /**
   * What this member takes of what others send. Entries that it has no room for are as if lost on the way: the leader sends them again, and
   * once there is room the member catches up. It would end at the next write otherwise, and could not even say why.
   */
  admit(messages: readonly Message[]): readonly Message[] {
    const { replica, space } = this.#parts
    // The log cannot be trimmed beyond what is applied. So a follower that is slower than the majority would fill its disk with it.
    const isPilingUp = space.isShort && replica.store.appliedIndex < replica.commitIndex
    const dropsEntries = this.isAside || isPilingUp
    if (!dropsEntries && !space.isShort) return messages
    return messages.filter((message) => {
      // The sender may not have heard of the shortage yet, or run 1.3.0, which has no allowances.
      if (message.kind === 'propose') return this.#takes(message.proposals, space.allowance === 'deletes')
      if (message.kind !== 'append' || message.entries.length === 0) return true
      if (dropsEntries) return false
      // The majority needs this member, so it takes whatever fits into the log.
      if (!this.#isOutpaced) return this.#takes(message.entries, false)
      // It keeps its last headroom for a compaction, which only deletes make smaller.
      return message.entries.some(deletesKeys) && this.#takes(message.entries, true)
    })
  }

  /** @param keepsHeadroom Unless they are deletes, they have to leave room for a checkpoint, and not only fit into the log. */
  #takes(entries: readonly Pick<Proposal, 'kind' | 'data'>[], keepsHeadroom: boolean): boolean {
    const { space } = this.#parts
    const bytes = entries.reduce((sum, { data }) => sum + data.length, 0)
    if (!keepsHeadroom) return space.claim(bytes, false)
    return space.claim(bytes, true) || (entries.every(isDeleteEntry) && space.claim(bytes, false))
  }

  /** A majority takes writes for which this member has no disk space. */
  get #isOutpaced(): boolean {
    return !permits(this.#parts.space.allowance, this.#clusterAllowance)
  }

  begin(): void {
    void this.ask()
  }

  end(): void {
    this.#hasEnded = true
    clearTimeout(this.#timer)
    this.#peers.close()
  }

  exchange(from: MemberId, vitals: MemberVitals): MemberVitals {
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
    const peers = this.#peers.of(this.#parts.replica.members.remotes())
    for (const id of this.#heard.keys()) if (!peers.has(id)) this.#heard.delete(id)
    this.#parts.time.keep(new Set(peers.keys()))
    await Promise.all([...peers].map(([id, peer]) => this.#askOne(id, peer)))
    this.#isAsking = false
    if (this.#hasEnded) return
    this.#judge()
    const isShort = [this.#room, ...[...this.#heard.values()].map(({ room }) => room)].some((room) => room !== 'ample')
    const restMs = this.#isWanted ? 0 : isShort ? SHORT_ROUND_MS : ROUND_MS
    this.#timer = setTimeout(() => void this.ask(), restMs).unref()
  }

  async #askOne(id: MemberId, peer: PeerClient): Promise<void> {
    const askedMs = performance.now()
    const answer = await peer.exchange(this.#own(), ANSWER_MS_MAX)
    if (answer === undefined) return
    this.#hear(id, answer)
    const tookMs = performance.now() - askedMs
    if (tookMs <= CLOCK_ROUND_TRIP_MS_MAX) this.#parts.time.note(id, answer.wallMs + tookMs / 2)
  }

  /** Of disk and memory, whichever is shorter. */
  get #room(): CapacityStage {
    const { space, memory } = this.#parts
    return CAPACITY_STAGES.indexOf(memory.stage) > CAPACITY_STAGES.indexOf(space.stage) ? memory.stage : space.stage
  }

  #own(): MemberVitals {
    const { clock, memory, replica, space } = this.#parts
    const storeLimit = Math.min(memory.ownLimitBytes, space.limitBytes ?? Number.POSITIVE_INFINITY)
    // A member that cannot catch up acknowledges nothing. Others must not drop entries because they count on it for the majority.
    const allowance = space.lacksRoomForCopy && replica.roleView.role !== 'leader' ? 'deletes' : space.allowance
    return {
      room: this.#room,
      wallMs: clock.wallMs(),
      storeLimit,
      ...(storeLimit < memory.ownLimitBytes && { limitedBy: 'disk' }),
      ...(allowance !== 'all' && { allowance }),
    }
  }

  #hear(id: MemberId, told: Omit<Heard, 'atMs'>): void {
    this.#heard.set(id, { ...told, atMs: performance.now() })
  }

  #judge(): void {
    const { replica, memory } = this.#parts
    const { voters } = replica.members.membership
    const nowMs = performance.now()
    const vitalsOf = (id: MemberId): Pick<MemberVitals, 'room' | 'allowance'> | undefined => {
      if (id === replica.id) return this.#own()
      const heard = this.#heard.get(id)
      // Who has just started has heard nobody yet.
      if (nowMs - (heard?.atMs ?? this.#beganMs) > SILENT_MS) return undefined
      return heard ?? { room: 'ample' }
    }
    this.#hasSpace = !isFull(voters, (id) => vitalsOf(id)?.room)
    const allowance = clusterAllowanceOf(voters.map(vitalsOf).map((vitals) => vitals && (vitals.allowance ?? 'all')))
    this.#clusterAllowance = allowance
    // A member that is down counts too: it has to hold the store when it comes back.
    memory.share(voters.length, [this.#own(), ...voters.flatMap((id) => this.#heard.get(id) ?? [])])
    // A leader cannot but write.
    if (this.fallsBehind && replica.roleView.role === 'leader') replica.handOver()
    if (allowance !== 'all') replica.alarms.warn('MUSTER_NO_SPACE', FULL_DISKS[allowance])
    else if (this.#hasSpace && !memory.isFull) replica.alarms.clear('MUSTER_NO_SPACE')
    else
      replica.alarms.warn('MUSTER_NO_SPACE', !memory.isFull ? NO_ROOM : memory.isLimitedByDisk ? SMALL_DISK : NO_MEMORY)
  }
}
