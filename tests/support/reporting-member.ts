/**
 * A peer port that serves its member's report, and servers that respond incorrectly. They stop when the current test ends.
 */
import { createServer, type RequestListener } from 'node:http'
import type { AddressInfo } from 'node:net'
import { onTestFinished } from 'vitest'
import { mapMetrics, type PeerReport, type ReportHandlers } from '../../src/peer/report.ts'
import { PeerServer } from '../../src/peer/server.ts'
import type { VitalsHandlers } from '../../src/peer/vitals.ts'
import { memberId } from '../../src/raft/types.ts'
import { freePort } from './free-port.ts'
import { collectingSink, QUICK_LIMITS, realClock, TestMember } from './peer-members.ts'

/** What a leader `b` with a follower `a` may say. */
export const REPORT: PeerReport = {
  ...{ role: 'leader', leader: memberId('b'), leaderSinceMs: 5, term: 3, raftIndex: 9, storeIndex: 8, lastIndex: 9 },
  ...{ version: '1.2.3', startMs: 1, dataBytes: 4096, diskBytes: null, diskFreeBytes: null },
  alarms: [{ code: 'MUSTER_DATA_DAMAGED', text: 'do this' }],
  followers: [{ id: memberId('a'), matchIndex: 7 }],
  now: mapMetrics(() => 1),
  figures: { fromMs: 5_000, everyMs: 5_000, values: mapMetrics(() => [1, null]) },
}

export interface ReportingMember {
  readonly url: string
  close(): Promise<void>
}

/** Serves `reports` as the member `id`. */
export async function reportingMember(
  id: string,
  reports: ReportHandlers,
  isMember: () => boolean = () => true,
  vitals?: VitalsHandlers,
): Promise<ReportingMember> {
  const peer = new TestMember({ id })
  const server = new PeerServer({
    ...{ identity: peer.identity, log: peer.log, clock: realClock, random: Math.random, limits: QUICK_LIMITS },
    events: { receive() {}, onUnreachable() {}, onConnected() {}, onPeerGone() {}, onSnapshotSent() {} },
    ...{ transport: peer.transport, snapshotSink: collectingSink().sink, reports, ...(vitals && { vitals }) },
    ...{ isMember, isRemoved: () => false, members: () => [], appliedIndex: () => 0, version: () => '{}' },
  })
  const close = async (): Promise<void> => {
    await Promise.all([server.close(), peer.close()])
  }
  onTestFinished(close)
  await server.listen([new URL(`http://127.0.0.1:${await freePort()}`)])
  return { url: server.addresses()[0]?.origin ?? '', close }
}

/** Somebody else's server, or a member that is not itself. */
export async function serverThat(answer: RequestListener): Promise<string> {
  const server = createServer(answer)
  await new Promise<void>((listening) => server.listen(0, '127.0.0.1', listening))
  onTestFinished(() => {
    server.closeAllConnections()
    server.close()
  })
  return `http://127.0.0.1:${(server.address() as AddressInfo).port}`
}
