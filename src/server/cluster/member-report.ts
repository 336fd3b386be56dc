/**
 * Builds this member's status report for the cluster view, and transfers leadership on request.
 *
 * `metrics/recent-stats.ts` provides the metrics: `now` is the latest sample, and `figures` are the samples since the requested time.
 */

import type { DiskUsage } from '../../disk/usage.ts'
import type { RefusedRegistrations } from '../../http/consul/refusals.ts'
import { ROLES } from '../../http/muster/status.ts'
import type { MemberPort } from '../../http/ports.ts'
import type { PeerReport, ReportHandlers } from '../../peer/report.ts'
import { type MemberId, memberId } from '../../raft/types.ts'
import type { Replica } from '../../replica/replica.ts'
import type { RecentStats } from '../metrics/recent-stats.ts'
import type { StartupProgress } from '../start/startup-progress.ts'
import { transferLeadership } from './leader-transfer.ts'

/** How long to wait for another member to be elected. */
const TRANSFER_TIMEOUT_MS = 2_000

export interface MemberReporterParts {
  readonly member: MemberPort
  readonly replica: Replica
  readonly recentStats: RecentStats
  readonly refusals: RefusedRegistrations
  readonly version: string
  readonly diskUsage: Pick<DiskUsage, 'space'>
  readonly startupProgress: Pick<StartupProgress, 'notServingReason'>
  /** Whether a peer URL is reachable from the network without a certificate, and is not in `--allow-insecure-urls`. */
  readonly isPeerPortOpen: boolean
}

export class MemberReporter implements ReportHandlers {
  readonly #parts: MemberReporterParts

  constructor(parts: MemberReporterParts) {
    this.#parts = parts
  }

  async report(sinceMs: number): Promise<PeerReport> {
    const { member, recentStats, refusals, version, diskUsage, startupProgress, isPeerPortOpen } = this.#parts
    const { state, leader, leaderSinceWallMs, startWallMs } = member.selfStats()
    const { lastIndex, progress } = member.raftView()
    return {
      role: ROLES[state],
      leader: leader === '' ? null : memberId(leader),
      leaderSinceMs: leaderSinceWallMs,
      term: member.raftTerm,
      raftIndex: member.raftIndex,
      storeIndex: member.store.storeIndex,
      lastIndex,
      version,
      startMs: startWallMs,
      dataBytes: member.dataBytes ?? null,
      diskBytes: diskUsage.space?.totalBytes ?? null,
      diskFreeBytes: diskUsage.space?.freeBytes ?? null,
      alarms: member.alarms(),
      starting: startupProgress.notServingReason ?? null,
      isPeerPortOpen,
      refusedRegistrations: refusals.list(),
      followers: progress.map(({ id, matchIndex }) => ({ id: memberId(id), matchIndex })),
      now: recentStats.latest(),
      figures: recentStats.samplesSince(sinceMs),
    }
  }

  async transferLeadership(): Promise<MemberId | undefined> {
    const { replica } = this.#parts
    await transferLeadership(replica, TRANSFER_TIMEOUT_MS)
    const { leader } = replica.roleView
    return leader === replica.id ? undefined : leader
  }
}
