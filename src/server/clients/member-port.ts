/**
 * Adapts the replica, its store and its statistics to the interfaces in `http/ports.ts`. It only translates, and has no logic of its own.
 *
 * `founding` is the id of the cluster incarnation (one creation of a cluster), and `disks` has the id of each member's data directory.
 */

import type { MemberJson, StoreStatsJson } from '../../api.ts'
import type { DiskUsage } from '../../disk/usage.ts'
import type {
  AlarmView,
  BackupStream,
  ClusterRefusal,
  ClusterRenewResult,
  ClusterWriteResult,
  ConsensusPort,
  FollowerStats,
  MemberChangesPort,
  MemberPort,
  PeerTraffic,
  RaftView,
  SelfStats,
  StoreView,
} from '../../http/ports.ts'
import type { PeerTransport } from '../../peer/transport.ts'
import type { Role } from '../../raft/types.ts'
import type { Clock } from '../../replica/ports.ts'
import type { Replica } from '../../replica/replica.ts'
import type { Command, Fence, Renewal } from '../../store/commands/command.ts'
import type { ClusterTime } from '../health/cluster-time.ts'
import type { Freshness } from '../health/freshness.ts'
import type { OverloadDetector } from '../health/overload.ts'
import { TrafficMeter } from '../metrics/traffic-rates.ts'
import { RenewalBatcher } from './renewal-batcher.ts'

const ETCD_STATE_NAMES = {
  follower: 'StateFollower',
  preCandidate: 'StatePreCandidate',
  candidate: 'StateCandidate',
  leader: 'StateLeader',
} as const satisfies Record<Role, SelfStats['state']>

/** How long a health check waits for a linearizable read to succeed. */
const HEALTH_TIMEOUT_MS = 1000

export interface MemberPortOptions {
  readonly overload: OverloadDetector
  readonly stopping: AbortSignal
  readonly replica: Replica
  /** Receives the clients' writes. */
  readonly writeGate: Pick<Replica, 'write'>
  readonly clusterId: string
  readonly name: string
  /** The member's metrics in Prometheus text form. */
  readonly metricsText: MemberPort['metricsText']
  readonly clock: Clock
  /** The offset of the cluster's time from the local clock. */
  readonly clusterTime: Pick<ClusterTime, 'aheadMs'>
  /** Provides the counters of peer traffic. */
  readonly transport: Pick<PeerTransport, 'counters' | 'status'>
  readonly memberChanges: MemberChangesPort
  /** Measures the size of the data directory. */
  readonly diskUsage: DiskUsage
  /** Opens a backup of the member's state as a stream. */
  readonly openSavedState: () => Promise<BackupStream>
  readonly readHistory: MemberPort['readHistory']
  readonly freshness: Freshness
}

export class ReplicaPort implements MemberPort, ConsensusPort {
  readonly clusterId: string
  readonly memberId: string
  readonly memberChanges: MemberChangesPort
  readonly freshness: Freshness
  lastExportWallMs = 0
  readonly #options: MemberPortOptions
  readonly #replica: Replica
  readonly #renewals: RenewalBatcher
  readonly metricsText: MemberPort['metricsText']
  readonly #startWallMs: number
  readonly #traffic: TrafficMeter
  readonly openBackup: () => Promise<BackupStream>
  readonly readHistory: MemberPort['readHistory']

  constructor(options: MemberPortOptions) {
    this.clusterId = options.clusterId
    this.memberId = options.replica.id
    this.memberChanges = options.memberChanges
    this.freshness = options.freshness
    this.#renewals = new RenewalBatcher(options.writeGate, options.overload)
    this.#options = options
    this.#replica = options.replica
    this.metricsText = options.metricsText
    this.#startWallMs = options.clock.wallMs()
    this.openBackup = options.openSavedState
    this.readHistory = options.readHistory
    this.#traffic = new TrafficMeter(
      options.transport.counters.total,
      () => options.clock.monotonicMs(),
      options.stopping,
    )
  }

  get store(): StoreView {
    return this.#replica.store
  }

  get raftIndex(): number {
    return this.#replica.commitIndex
  }

  get raftTerm(): number {
    return this.#replica.term
  }

  get appliedIndex(): number {
    return this.#replica.store.appliedIndex
  }

  get inFlightCount(): number {
    return this.#replica.pendingRequestCount
  }

  get leaderChanges(): number {
    return this.#replica.stats.leaderChanges
  }

  clockNowMs(): number {
    return this.#replica.clockNowMs()
  }

  wallNowMs(): number {
    return this.#options.clock.wallMs() + this.#options.clusterTime.aheadMs
  }

  write(command: Command, done: (result: ClusterWriteResult) => void, author?: string, fence?: Fence): void {
    // A refresh emits no event that could have an author.
    const hasAuthor = author !== undefined && !('refresh' in command && command.refresh)
    const by = hasAuthor ? { timeMs: this.wallNowMs(), author } : undefined
    this.#options.writeGate.write({ ...command, by, fence }, done)
  }

  renew(renewal: Renewal, done: (result: ClusterRenewResult) => void): void {
    this.#renewals.add(renewal, done)
  }

  get founding(): string | undefined {
    return this.#replica.members.bindings.data.founding || undefined
  }

  get disks(): Readonly<Record<string, string>> {
    return this.#replica.members.bindings.data.disks
  }

  quorumRead(done: (refusal: ClusterRefusal | undefined) => void): void {
    this.#replica.quorumRead(done)
  }

  members(): readonly MemberJson[] {
    return this.#replica.store.members.list()
  }

  get membersVersion(): number {
    return this.#replica.store.members.version
  }

  learners(): readonly string[] {
    const { learners } = this.#replica.members.membership
    // A removed member briefly remains a Raft learner, but is no longer in the member list.
    const members = new Set(this.members().map(({ id }) => id))
    return learners.filter((id) => members.has(id))
  }

  get dataBytes(): number | undefined {
    return this.#options.diskUsage.bytes
  }

  leader(): string | undefined {
    return this.#replica.roleView.leader
  }

  checkLeader(done: (ok: boolean) => void): void {
    if (this.#replica.roleView.leader === undefined) done(false)
    else this.freshness.confirm(done, HEALTH_TIMEOUT_MS)
  }

  alarms(): readonly AlarmView[] {
    return this.#replica.alarms.list()
  }

  selfStats(): SelfStats {
    const { role, leader } = this.#replica.roleView
    const { appendsReceived, appendsSent } = this.#replica.stats
    const { rates } = this.#traffic
    return {
      name: this.#options.name,
      id: this.memberId,
      state: ETCD_STATE_NAMES[role],
      startWallMs: this.#startWallMs + this.#options.clusterTime.aheadMs,
      leader: leader ?? '',
      leaderSinceWallMs: this.#replica.leaderSinceWallMs + this.#options.clusterTime.aheadMs,
      recvAppendRequestCnt: appendsReceived,
      sendAppendRequestCnt: appendsSent,
      recvPkgRate: rates.receivedAppends,
      recvBandwidthRate: rates.receivedBytes,
      sendPkgRate: rates.sentAppends,
      sendBandwidthRate: rates.sentBytes,
    }
  }

  leaderStats(): readonly FollowerStats[] | undefined {
    if (this.#replica.roleView.role !== 'leader') return undefined
    return [...this.#replica.stats.followers].map(([id, { latency, fail, success }]) => {
      const { current, average, averageSquare, minimum, maximum } = latency
      const standardDeviation = Math.sqrt(Math.max(0, averageSquare - average * average))
      return { id, latency: { current, average, standardDeviation, minimum, maximum }, fail, success }
    })
  }

  storeStats(): StoreStatsJson {
    return this.#replica.store.stats
  }

  raftView(): RaftView {
    const { vote, lastIndex, progress } = this.#replica.status()
    return { vote, lastIndex, progress }
  }

  peerTraffic(): readonly PeerTraffic[] {
    return this.#options.transport.status().map(({ id, connectedSinceMs, traffic }) => ({
      id,
      active: connectedSinceMs !== undefined,
      sentBytes: traffic.sentBytes,
      receivedBytes: traffic.receivedBytes,
      droppedMessages: traffic.droppedMessages,
    }))
  }

  recordExport(): void {
    this.lastExportWallMs = this.#options.clock.wallMs()
  }
}
