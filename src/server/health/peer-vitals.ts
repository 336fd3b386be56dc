/**
 * Exchanges vitals with the other members (free disk space, free memory and clock readings), and decides which writes and entries this
 * member accepts.
 *
 * In the vitals, `room` is a member's capacity stage (ample, low, full, out), and `allowance` is the kind of writes that its disk can still
 * take (all, small ones, or only deletes).
 *
 * Each member decides for its own clients. A member that runs short notifies the others at once, so that all reject writes within a moment.
 * `disk-space.ts` and `memory.ts` measure this member, and `cluster-time.ts` evaluates the clocks.
 */

import { type PeerClient, PeerClients } from '../../peer/client.ts'
import type { PeerIdentity, PeerTls } from '../../peer/options.ts'
import {
  CAPACITY_STAGES,
  type CapacityStage,
  type MemberVitals,
  type VitalsHandlers,
  type WriteAllowance,
} from '../../peer/vitals.ts'
import type { Message } from '../../raft/message.ts'
import type { MemberId, Proposal } from '../../raft/types.ts'
import type { Clock } from '../../replica/ports.ts'
import type { Replica } from '../../replica/replica.ts'
import type { Command } from '../../store/commands/command.ts'
import { encodeCommand } from '../../store/commands/command-codec.ts'
import type { ClusterTime } from './cluster-time.ts'
import type { DiskSpaceMonitor } from './disk-space.ts'
import { isFull } from './disk-space-rules.ts'
import type { MemoryMonitor } from './memory.ts'
import { allowanceNeededBy, clusterAllowanceOf, deletesKeys, isDeleteEntry, permits } from './write-allowance.ts'

/** The interval between exchanges: normally, and while a member is short of space. */
const EXCHANGE_INTERVAL_MS = 5_000
const LOW_SPACE_INTERVAL_MS = 1_000
const REPLY_TIMEOUT_MS = 2_000
/** A member that has not reported for this long does not count as having space. */
const REPORT_EXPIRY_MS = 12_000
/** A slower reply is too imprecise for a clock reading. */
const CLOCK_ROUND_TRIP_MS_MAX = 500

const NO_SPACE_MESSAGE =
  'too few members have room: writes that need more of it are refused until keys are deleted, or the members that warn get more disk, quota or memory. Everything else goes on'
const NO_MEMORY_MESSAGE =
  'a member has no memory for more keys: writes that need more of it are refused until keys are deleted, or all members have more memory. Everything else goes on'

const SMALL_DISK_MESSAGE =
  'the disk of a member is too small for more keys: writes that need more room are refused until keys are deleted, or the member that warns gets a larger disk. Everything else goes on'

const FULL_DISK_MESSAGES = {
  small:
    'too few members have room to compact their data: new keys and large writes are refused until keys are deleted, or the members that warn get more disk space',
  deletes:
    'the disks of too many members are full: all writes except deletes are refused until keys are deleted, or the members that warn get more disk space',
} as const satisfies Record<Exclude<WriteAllowance, 'all'>, string>

export interface PeerVitalsParts {
  readonly replica: Pick<Replica, 'id' | 'alarms' | 'roleView' | 'transferLeadership' | 'commitIndex'> & {
    readonly store: Pick<Replica['store'], 'appliedIndex'> & {
      readonly tree: Pick<Replica['store']['tree'], 'bytes' | 'removedBytes'>
    }
    readonly members: Pick<Replica['members'], 'membership' | 'remotes'>
  }
  readonly space: Pick<
    DiskSpaceMonitor,
    'stage' | 'storeLimitBytes' | 'isBelowReserve' | 'allowance' | 'tryClaim' | 'lacksSpaceForSnapshot'
  >
  readonly memory: Pick<MemoryMonitor, 'stage' | 'isFull' | 'ownLimitBytes' | 'setVoterLimits' | 'isLimitedByDisk'>
  readonly time: ClusterTime
  readonly clock: Pick<Clock, 'wallMs'>
  readonly identity: PeerIdentity
  readonly tls: PeerTls | undefined
}

interface ReceivedVitals extends Omit<MemberVitals, 'wallMs'> {
  readonly atMs: number
}

export class PeerVitals implements VitalsHandlers {
  readonly #parts: PeerVitalsParts
  readonly #peers: PeerClients
  readonly #received = new Map<MemberId, ReceivedVitals>()
  readonly #beganMs = performance.now()
  #timer: NodeJS.Timeout | undefined
  #isExchanging = false
  #isRoundRequested = false
  #isStopped = false
  #hasSpace = true
  #clusterAllowance: WriteAllowance = 'all'

  constructor(parts: PeerVitalsParts) {
    this.#parts = parts
    this.#peers = new PeerClients(parts)
  }

  /** Whether enough members have space for the store to grow. */
  readonly hasSpace = (): boolean => this.#hasSpace

  /** Whether this member has stopped accepting changes because it is out of memory, while the others continue without it. */
  get isPausedForMemory(): boolean {
    return this.#parts.memory.stage === 'out' && this.#hasSpace
  }

  /**
   * Whether this member drops entries for lack of memory or disk, while a majority continues. It can then neither lead nor complete a
   * write.
   */
  get isDroppingEntries(): boolean {
    return this.isPausedForMemory || this.#hasLessSpaceThanMajority
  }

  /** Whether this member and a majority have the disk space for a write of one of this member's clients. If so, the space is claimed. */
  admitWrite(command: Command): boolean {
    const { space } = this.#parts
    if (!space.isBelowReserve && this.#clusterAllowance === 'all') return true
    const bytes = encodeCommand(command).length
    const needed = allowanceNeededBy(command, bytes)
    if (!permits(space.allowance, needed) || !permits(this.#clusterAllowance, needed)) return false
    return space.tryClaim(bytes, needed !== 'deletes')
  }

  /**
   * Filters incoming Raft messages. Entries that do not fit are dropped as if lost in transit: the leader resends them, and the member
   * catches up once it has space. Otherwise it would crash at the next write, and could not even report why.
   */
  filterIncoming(messages: readonly Message[]): readonly Message[] {
    const { replica, space } = this.#parts
    // The log cannot be trimmed beyond the applied index, so a follower that is slower than the majority would fill its disk with log.
    const hasApplyBacklog = space.isBelowReserve && replica.store.appliedIndex < replica.commitIndex
    const dropsEntries = this.isPausedForMemory || hasApplyBacklog
    if (!dropsEntries && !space.isBelowReserve) return messages
    return messages.filter((message) => {
      // The sender may not know of the shortage yet, or may run 1.3.0, which has no allowances.
      if (message.kind === 'propose') return this.#claimSpaceFor(message.proposals, space.allowance === 'deletes')
      if (message.kind !== 'append' || message.entries.length === 0) return true
      if (dropsEntries) return false
      // The majority needs this member, so it accepts whatever fits into the log.
      if (!this.#hasLessSpaceThanMajority) return this.#claimSpaceFor(message.entries, false)
      // The deletes that would free this member's disk come later in the log.
      if (this.#isMostlyDeletedAt(message.from)) return this.#claimSpaceFor(message.entries, false)
      // This member keeps its last free space for a checkpoint, which only deletes make smaller.
      return message.entries.some(deletesKeys) && this.#claimSpaceFor(message.entries, true)
    })
  }

  /** @param keepsHeadroom Unless the entries are deletes, they must leave space for a checkpoint, and not only fit into the log. */
  #claimSpaceFor(entries: readonly Pick<Proposal, 'kind' | 'data'>[], keepsHeadroom: boolean): boolean {
    const { space } = this.#parts
    const bytes = entries.reduce((sum, { data }) => sum + data.length, 0)
    if (!keepsHeadroom) return space.tryClaim(bytes, false)
    return space.tryClaim(bytes, true) || (entries.every(isDeleteEntry) && space.tryClaim(bytes, false))
  }

  /** Whether that member's store is less than half of what this member's disk holds. */
  #isMostlyDeletedAt(id: MemberId): boolean {
    const { bytes, removedBytes } = this.#parts.replica.store.tree
    const storeBytes = this.#received.get(id)?.storeBytes
    return storeBytes !== undefined && 2 * storeBytes < bytes + removedBytes
  }

  /** A majority accepts writes for which this member has no disk space. */
  get #hasLessSpaceThanMajority(): boolean {
    return !permits(this.#parts.space.allowance, this.#clusterAllowance)
  }

  start(): void {
    void this.exchangeWithPeers()
  }

  stop(): void {
    this.#isStopped = true
    clearTimeout(this.#timer)
    this.#peers.close()
  }

  exchange(from: MemberId, vitals: MemberVitals): MemberVitals {
    this.#record(from, vitals)
    this.#evaluate()
    return this.#ownVitals()
  }

  /** Sends this member's vitals to all peers, and records their replies. */
  async exchangeWithPeers(): Promise<void> {
    this.#evaluate()
    if (this.#isExchanging || this.#isStopped) {
      this.#isRoundRequested = true
      return
    }
    this.#isExchanging = true
    this.#isRoundRequested = false
    clearTimeout(this.#timer)
    const peers = this.#peers.clientsFor(this.#parts.replica.members.remotes())
    for (const id of this.#received.keys()) if (!peers.has(id)) this.#received.delete(id)
    this.#parts.time.setPeers(new Set(peers.keys()))
    await Promise.all([...peers].map(([id, peer]) => this.#exchangeWith(id, peer)))
    this.#isExchanging = false
    if (this.#isStopped) return
    this.#evaluate()
    const isShort = [this.#worstStage, ...[...this.#received.values()].map(({ room: stage }) => stage)].some(
      (stage) => stage !== 'ample',
    )
    const delayMs = this.#isRoundRequested ? 0 : isShort ? LOW_SPACE_INTERVAL_MS : EXCHANGE_INTERVAL_MS
    this.#timer = setTimeout(() => void this.exchangeWithPeers(), delayMs).unref()
  }

  async #exchangeWith(id: MemberId, peer: PeerClient): Promise<void> {
    const sentMs = performance.now()
    const reply = await peer.exchangeVitals(this.#ownVitals(), REPLY_TIMEOUT_MS)
    if (reply === undefined) return
    this.#record(id, reply)
    const tookMs = performance.now() - sentMs
    if (tookMs <= CLOCK_ROUND_TRIP_MS_MAX) this.#parts.time.recordPeerTime(id, reply.wallMs + tookMs / 2)
  }

  /** The worse of the disk stage and the memory stage. */
  get #worstStage(): CapacityStage {
    const { space, memory } = this.#parts
    return CAPACITY_STAGES.indexOf(memory.stage) > CAPACITY_STAGES.indexOf(space.stage) ? memory.stage : space.stage
  }

  #ownVitals(): MemberVitals {
    const { clock, memory, replica, space } = this.#parts
    const storeLimit = Math.min(memory.ownLimitBytes, space.storeLimitBytes ?? Number.POSITIVE_INFINITY)
    // A member that cannot catch up acknowledges nothing. Others must not drop entries because they count on it for the majority.
    const allowance = space.lacksSpaceForSnapshot && replica.roleView.role !== 'leader' ? 'deletes' : space.allowance
    return {
      room: this.#worstStage,
      wallMs: clock.wallMs(),
      storeLimit,
      storeBytes: replica.store.tree.bytes,
      ...(storeLimit < memory.ownLimitBytes && { limitedBy: 'disk' }),
      ...(allowance !== 'all' && { allowance }),
    }
  }

  #record(id: MemberId, vitals: Omit<ReceivedVitals, 'atMs'>): void {
    this.#received.set(id, { ...vitals, atMs: performance.now() })
  }

  #evaluate(): void {
    const { replica, memory } = this.#parts
    const { voters } = replica.members.membership
    const nowMs = performance.now()
    const vitalsOf = (id: MemberId): Pick<MemberVitals, 'room' | 'allowance'> | undefined => {
      if (id === replica.id) return this.#ownVitals()
      const received = this.#received.get(id)
      // A member that has just started has no reports yet, so count from its start.
      if (nowMs - (received?.atMs ?? this.#beganMs) > REPORT_EXPIRY_MS) return undefined
      return received ?? { room: 'ample' }
    }
    this.#hasSpace = !isFull(voters, (id) => vitalsOf(id)?.room)
    const allowance = clusterAllowanceOf(voters.map(vitalsOf).map((vitals) => vitals && (vitals.allowance ?? 'all')))
    this.#clusterAllowance = allowance
    // A member that is down counts too: it has to hold the store when it comes back.
    memory.setVoterLimits(voters.length, [this.#ownVitals(), ...voters.flatMap((id) => this.#received.get(id) ?? [])])
    // A leader has to append every entry, so it must step down.
    if (this.isDroppingEntries && replica.roleView.role === 'leader') replica.transferLeadership()
    if (allowance !== 'all') replica.alarms.warn('MUSTER_NO_SPACE', FULL_DISK_MESSAGES[allowance])
    else if (this.#hasSpace && !memory.isFull) replica.alarms.clear('MUSTER_NO_SPACE')
    else
      replica.alarms.warn(
        'MUSTER_NO_SPACE',
        !memory.isFull ? NO_SPACE_MESSAGE : memory.isLimitedByDisk ? SMALL_DISK_MESSAGE : NO_MEMORY_MESSAGE,
      )
  }
}
