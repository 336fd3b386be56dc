/**
 * A fake single member without a log or a disk: the real state machine behind the interface that the HTTP layer uses. It applies proposals
 * immediately or on demand, and its clocks advance only manually.
 */
import { ErrorCode, type MemberJson, type StoreStatsJson } from '../../src/api.ts'
import type {
  AlarmView,
  BackupStream,
  ClusterRefusal,
  ClusterWriteResult,
  ConsensusPort,
  FollowerStats,
  MemberPort,
  PeerTraffic,
  RaftView,
  SelfStats,
} from '../../src/http/ports.ts'
import type { Command } from '../../src/store/commands/command.ts'
import { LEVEL_BASE } from '../../src/store/commands/feature-level.ts'
import { UNCONDITIONAL_FENCE } from '../../src/store/commands/fence.ts'
import type { Event } from '../../src/store/events/event.ts'
import type { StoreOptions } from '../../src/store/options.ts'
import { StateMachine } from '../../src/store/state-machine.ts'
import { FakeMemberChanges } from './fake-member-changes.ts'

/** 21 November 2026, 17:25:00.5 UTC: all that tests show of wall time. */
export const WALL_MS = Date.UTC(2026, 10, 21, 17, 25, 0, 500)
const CLUSTER_ID = 'cdf818194e3a8c32'
const MEMBER_ID = '8e9e05c52164694d'
const TERM = 2

export class FakeMember implements MemberPort, ConsensusPort {
  readonly clusterId = CLUSTER_ID
  readonly memberId = MEMBER_ID
  readonly raftTerm = TERM
  readonly store: StateMachine
  /** Both clocks go from here. */
  elapsedMs = 60_000
  /** What writes and quorum reads are refused with; undefined: they are done. */
  refusal: ClusterRefusal['condition'] | undefined
  /** Writes and quorum reads wait in `held` until `release`. */
  holds = false
  leads = true
  knowsLeader = true
  followers: readonly FollowerStats[] = []
  peers: readonly PeerTraffic[] = []
  raft: RaftView = { vote: MEMBER_ID, lastIndex: 3, progress: [] }
  leaderChanges = 1
  learnerIds: readonly string[] = []
  dataBytes: number | undefined = 4096
  lastExportWallMs = 0
  wrong: readonly AlarmView[] = []
  readonly memberChanges = new FakeMemberChanges()
  savedPieces: readonly string[] = ['a ', 'saved ', 'state']
  readonly held: (() => void)[] = []
  #raftIndex = 3

  constructor(options: StoreOptions = {}) {
    this.store = new StateMachine(options)
    this.store.addInitialMembers([
      {
        kind: 'putMember',
        id: MEMBER_ID,
        name: 'n1',
        peerUrls: ['http://127.0.0.1:2380'],
        clientUrls: ['http://127.0.0.1:2379'],
      },
    ])
    this.store.apply({ index: this.#raftIndex, term: TERM, stampMs: 0 }, { kind: 'raiseLevel', to: LEVEL_BASE })
  }

  get raftIndex(): number {
    return this.#raftIndex
  }

  get appliedIndex(): number {
    return this.store.appliedIndex
  }

  get inFlightCount(): number {
    return this.held.length
  }

  clockNowMs(): number {
    return this.elapsedMs
  }

  wallNowMs(): number {
    return WALL_MS - 60_000 + this.elapsedMs
  }

  write(
    command: Command,
    done: (answer: ClusterWriteResult) => void,
    author?: string,
    fence = UNCONDITIONAL_FENCE,
  ): void {
    const signed = author !== undefined ? { ...command, by: { timeMs: this.wallNowMs(), author } } : command
    this.#soon(() => {
      if (this.refusal !== undefined) done(refusalOf(this.refusal))
      else done(this.apply({ ...signed, fence }) as ClusterWriteResult)
    })
  }

  renew(renewal, done): void {
    this.write({ kind: 'renew', renewals: [renewal] }, (answer) => {
      if (!answer.ok) done(answer)
      else if (answer.rejectedRenewals.has(0)) done(this.store.tree.fail(ErrorCode.unauthorized, ''))
      else done({ ok: true, index: answer.event.index, found: answer.renewedNodes })
    })
  }

  /** It never saves, so all its events are in memory. */
  async *readHistory(index: number): AsyncIterable<readonly Event[]> {
    yield this.store
      .unsavedEvents()
      .filter((event) => event.index < index)
      .reverse()
  }

  quorumRead(done: (refusal: ClusterRefusal | undefined) => void): void {
    this.#soon(() => done(this.refusal === undefined ? undefined : refusalOf(this.refusal)))
  }

  /** Applies a command as the next entry. */
  apply(command: Command): ClusterWriteResult | undefined {
    this.#raftIndex += 1
    return this.store.apply({ index: this.#raftIndex, term: TERM, stampMs: this.elapsedMs }, command)
  }

  /** Removes what is due. */
  expire(): void {
    this.apply({ kind: 'expire', term: TERM })
  }

  /** Lets everything go that was held, in order, and holds no more. */
  release(): void {
    this.holds = false
    for (const go of this.held.splice(0)) go()
  }

  /** Three pieces, and no file that anybody could read. */
  async openBackup(): Promise<BackupStream> {
    const { storeIndex: index, savedPieces: pieces } = this
    return {
      index,
      bytes: (async function* () {
        for (const piece of pieces) yield Buffer.from(piece)
      })(),
    }
  }

  get storeIndex(): number {
    return this.store.storeIndex
  }

  members(): readonly MemberJson[] {
    return this.store.members.list()
  }

  learners(): readonly string[] {
    return this.learnerIds
  }

  leader(): string | undefined {
    return this.knowsLeader ? MEMBER_ID : undefined
  }

  freshness = { ageMs: 0, isStale: false }
  membersVersion = 0

  checkLeader(done: (ok: boolean) => void): void {
    done(this.knowsLeader)
  }

  alarms(): readonly AlarmView[] {
    return this.wrong
  }

  selfStats(): SelfStats {
    return {
      name: 'n1',
      id: MEMBER_ID,
      state: this.leads ? 'StateLeader' : 'StateFollower',
      startWallMs: WALL_MS - 10_000,
      leader: this.leader() ?? '',
      leaderSinceWallMs: WALL_MS - 9_250,
      recvAppendRequestCnt: 0,
      recvPkgRate: 0,
      recvBandwidthRate: 0,
      sendAppendRequestCnt: 6,
      sendPkgRate: 1.5,
      sendBandwidthRate: 0,
    }
  }

  leaderStats(): readonly FollowerStats[] | undefined {
    return this.leads ? this.followers : undefined
  }

  storeStats(): StoreStatsJson {
    return this.store.stats
  }

  raftView(): RaftView {
    return this.raft
  }

  recordExport(): void {
    this.lastExportWallMs = this.wallNowMs()
  }

  peerTraffic(): readonly PeerTraffic[] {
    return this.peers
  }

  async metricsText(): Promise<string> {
    return '# HELP fake A fake.\n# TYPE fake gauge\nfake 1\n'
  }

  #soon(act: () => void): void {
    if (this.holds) this.held.push(act)
    else act()
  }
}

/** As a replica refuses: an overload names its limit. */
function refusalOf(condition: ClusterRefusal['condition']): ClusterRefusal {
  return { ok: false, condition, ...(condition === 'MUSTER_OVERLOADED' ? { limit: 'waitingBytesMax' } : {}) }
}
