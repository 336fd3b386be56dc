/**
 * Collects the status of all members, for a client that can reach only this one. It also forwards leadership transfer requests to the
 * leader.
 *
 * Only one round of queries runs at a time. Concurrent requests share it, and its result is cached briefly. `member-report.ts` builds each
 * member's own report.
 *
 * The field names of the result are part of the HTTP API: `asked` is the member that was queried, `answers` is whether a member replied in
 * this round, `behind` is its lag in log entries, and `figures` are its recent metrics.
 */
import type { RefusedRegistrationJson } from '../../api.ts'
import type { ClusterPort, LeaderTransferOutcome } from '../../http/muster/cluster-report.ts'
import { type PeerClient, PeerClients } from '../../peer/client.ts'
import type { PeerIdentity, PeerTls } from '../../peer/options.ts'
import type { PeerReport, ReportHandlers } from '../../peer/report.ts'
import type { PeerTransport } from '../../peer/transport.ts'
import type { MemberId } from '../../raft/types.ts'
import type { Replica } from '../../replica/replica.ts'

/** How long the result of a round is reused. */
const CACHE_MS = 900
/** A member that has not replied within this time is reported as unreachable. */
const REPORT_TIMEOUT_MS = 1_000
/** The timeout of a leadership transfer, which includes an election. */
const TRANSFER_TIMEOUT_MS = 4_000
/** Connections to other members are closed after this long without a request. */
const IDLE_MS = 10_000

export interface ClusterViewParts {
  readonly replica: Pick<Replica, 'id' | 'roleView'> & {
    readonly store: { readonly members: Pick<Replica['store']['members'], 'list'> }
    readonly members: Pick<Replica['members'], 'membership' | 'remotes'>
  }
  readonly reporter: ReportHandlers
  readonly transport: Pick<PeerTransport, 'status'>
  readonly identity: PeerIdentity
  readonly tls: PeerTls | undefined
  /** Whether this member runs from a folder that `muster init` wrote. */
  readonly isFromInit?: boolean
  /** Overridden in tests. */
  readonly reportTimeoutMs?: number
}

interface QueryRound {
  readonly sinceMs: number
  readonly result: Promise<object>
  /** A fingerprint of the peer connections when the round began. */
  readonly connectionFingerprint: string
  /** Monotonic time. Undefined while the round is in progress. */
  endedMs?: number
}

export class ClusterView implements ClusterPort {
  readonly #parts: ClusterViewParts
  readonly #peers: PeerClients
  /** The last report of each other member. */
  readonly #lastReports = new Map<MemberId, { readonly report: PeerReport; readonly atMs: number }>()
  /** The most recently started round. */
  #round: QueryRound | undefined
  /** The round that waiting callers will share, and the earliest `sinceMs` that they requested. */
  #nextRound: { sinceMs: number; readonly result: Promise<object> } | undefined
  /** From the last round that has ended. */
  #refusedRegistrations: readonly RefusedRegistrationJson[] = []
  #idleTimer: NodeJS.Timeout | undefined

  constructor(parts: ClusterViewParts) {
    this.#parts = parts
    this.#peers = new PeerClients(parts)
  }

  getReport(sinceMs: number): Promise<object> {
    const round = this.#round
    const isFresh = round?.endedMs === undefined || performance.now() - round.endedMs < CACHE_MS
    // A member that has died since the round began must not be reported as running.
    if (round?.connectionFingerprint === this.#connectionFingerprint() && isFresh && round.sinceMs <= sinceMs)
      return round.result
    if (this.#nextRound === undefined) {
      const begin = (): Promise<object> => this.#startRound()
      const before: Promise<unknown> = round?.result ?? Promise.resolve()
      this.#nextRound = { sinceMs, result: before.then(begin, begin) }
    }
    this.#nextRound.sinceMs = Math.min(this.#nextRound.sinceMs, sinceMs)
    return this.#nextRound.result
  }

  async getRefusedRegistrations(): Promise<readonly RefusedRegistrationJson[]> {
    await this.getReport(Number.POSITIVE_INFINITY)
    return this.#refusedRegistrations
  }

  async transferLeadership(from: string | undefined): Promise<LeaderTransferOutcome> {
    const { replica, reporter } = this.#parts
    const { leader } = replica.roleView
    if (leader === undefined) return { ok: false, reason: 'noLeader' }
    if (from !== undefined && from !== leader) return { ok: false, reason: 'leaderChanged' }
    if (leader === replica.id) return transferResultOf((await reporter.transferLeadership()) ?? null)
    const newLeader = await this.#clients().get(leader)?.transferLeadership(TRANSFER_TIMEOUT_MS)
    return newLeader === undefined ? { ok: false, reason: 'noResponse' } : transferResultOf(newLeader)
  }

  close(): void {
    clearTimeout(this.#idleTimer)
    this.#peers.close()
  }

  #startRound(): Promise<object> {
    const sinceMs = this.#nextRound?.sinceMs ?? Number.POSITIVE_INFINITY
    this.#nextRound = undefined
    const result = this.#queryMembers(sinceMs)
    const round: QueryRound = { sinceMs, result, connectionFingerprint: this.#connectionFingerprint() }
    this.#round = round
    const onEnded = (): void => {
      round.endedMs = performance.now()
    }
    result.then(onEnded, onEnded)
    return result
  }

  /** Changes whenever a connection to another member opens or closes. */
  #connectionFingerprint(): string {
    return this.#parts.transport
      .status()
      .map(({ connectedSinceMs }) => connectedSinceMs)
      .join()
  }

  async #queryMembers(sinceMs: number): Promise<object> {
    const { replica, reporter, identity, reportTimeoutMs = REPORT_TIMEOUT_MS } = this.#parts
    const clients = this.#clients()
    for (const id of this.#lastReports.keys()) if (!clients.has(id)) this.#lastReports.delete(id)
    const queries = [...clients].map(async ([id, client]) => {
      const report = await client.fetchReport(sinceMs, reportTimeoutMs)
      if (report !== undefined) this.#lastReports.set(id, { report, atMs: Date.now() })
      return [id, report] as const
    })
    const reports = new Map(await Promise.all(queries))
    reports.set(replica.id, await reporter.report(sinceMs))
    this.#refusedRegistrations = [...reports.values()].flatMap((report) => report?.refusedRegistrations ?? [])
    return this.#buildReport(identity, reports)
  }

  #buildReport(
    { clusterId, heartbeatMs, electionMs }: PeerIdentity,
    reports: ReadonlyMap<MemberId, PeerReport | undefined>,
  ): object {
    const { replica, transport, isFromInit = false } = this.#parts
    const { learners } = replica.members.membership
    const { leader } = replica.roleView
    const leaderReport = leader === undefined ? undefined : reports.get(leader)
    const leaderOrOwnReport = leaderReport ?? reports.get(replica.id)
    const failures = new Map(transport.status().map(({ id, lastFailure }) => [id, lastFailure?.message]))
    return {
      clusterId,
      asked: replica.id,
      wallMs: Date.now(),
      leader: leader ?? null,
      leaderSinceMs: leaderOrOwnReport?.leaderSinceMs ?? null,
      // An operator who adds a member must start it with the same timing.
      heartbeatMs,
      electionMs,
      isFromInit,
      refusedRegistrations: this.#refusedRegistrations.reduce((sum, { count }) => sum + count, 0),
      members: replica.store.members.list().map((member) => {
        const id = member.id as MemberId
        const report = reports.get(id)
        const didRespond = report !== undefined
        const last = this.#lastReports.get(id)
        // `refusedRegistrations` is left out, because this report needs no login.
        const { figures, followers, refusedRegistrations, ...state } = report ?? last?.report ?? {}
        const matchIndex = leaderReport?.followers.find((follower) => follower.id === id)?.matchIndex
        return {
          ...member,
          isLearner: learners.includes(id),
          answers: didRespond ? 'now' : 'silent',
          /** When the following fields were reported. */
          heardMs: didRespond ? Date.now() : (last?.atMs ?? null),
          ...(didRespond ? {} : { problem: failures.get(id) ?? null }),
          behind: id === leader ? 0 : lagOf(leaderReport, matchIndex, didRespond),
          ...state,
          ...(didRespond ? { figures } : {}),
        }
      }),
    }
  }

  /** Returns the peer clients and restarts the idle timer that closes their connections. */
  #clients(): ReadonlyMap<MemberId, PeerClient> {
    clearTimeout(this.#idleTimer)
    this.#idleTimer = setTimeout(() => this.#peers.close(), IDLE_MS).unref()
    return this.#peers.clientsFor(this.#parts.replica.members.remotes())
  }
}

/**
 * The number of entries by which a member lags the leader, or null if unknown. The leader's match index is 0 for a member that it has not
 * reached yet.
 */
function lagOf(
  leaderReport: PeerReport | undefined,
  matchIndex: number | undefined,
  didRespond: boolean,
): number | null {
  if (leaderReport === undefined || matchIndex === undefined || (matchIndex === 0 && !didRespond)) return null
  return leaderReport.lastIndex - matchIndex
}

function transferResultOf(leader: string | null): LeaderTransferOutcome {
  return leader === null ? { ok: false, reason: 'noTransferee' } : { ok: true, leader }
}
