/** Builds the peer listener, and connects each kind of peer request to the component that handles it. */
import { PeerServer } from '../../peer/server.ts'
import type { MemberId } from '../../raft/types.ts'
import { memberId } from '../../raft/types.ts'
import { handleJoinRequest } from '../../replica/admission/join-handler.ts'
import { StoreError } from '../../store/errors.ts'
import type { MemberContext } from '../context.ts'
import type { HealthMonitors } from '../health/health.ts'
import type { MemberReporter } from './member-report.ts'
import type { Replication } from './replication.ts'

const LOG_INTERVAL_MS = 60_000

export function buildPeerServer(
  { log }: MemberContext,
  { replica, driver, transport, handshakes, peerOptions }: Replication,
  { consistency, vitals }: HealthMonitors,
  reports: MemberReporter,
): PeerServer {
  const isConnected = (other: MemberId): boolean =>
    server.connectedMembers().includes(other) ||
    transport.status().some((remote) => remote.id === other && remote.connectedSinceMs !== undefined)
  let loggedAtMs = Number.NEGATIVE_INFINITY
  // Log the failure here too. Otherwise only the leader would see the reason.
  const logDiskFailure = (error: unknown): never => {
    if (
      error instanceof StoreError &&
      error.code === 'MUSTER_DISK_FAILED' &&
      performance.now() - loggedAtMs > LOG_INTERVAL_MS
    ) {
      loggedAtMs = performance.now()
      log.warn({ reason: error.message }, 'cannot take a snapshot from the leader, which will try again')
    }
    throw error
  }
  const server = new PeerServer({
    ...peerOptions,
    transport,
    comparisons: consistency,
    reports,
    vitals,
    snapshotSink: {
      stage: async (_from, message, chunks) =>
        !vitals.isPausedForMemory &&
        driver.stageSnapshot(message, chunks as AsyncIterable<Buffer>).catch(logDiskFailure),
    },
    isMember: (other) => replica.members.receivesLog(other),
    isRemoved: (other) => replica.store.members.isRemoved(other) && !replica.members.receivesLog(other),
    members: () => replica.store.members.list().map((member) => ({ ...member, id: memberId(member.id) })),
    appliedIndex: () => replica.store.appliedIndex,
    checkBindings: handshakes.checkBindings,
    onHandshake: handshakes.onHandshake,
    handleJoin: (joinRequest) => handleJoinRequest({ replica, isConnected, log }, joinRequest),
    version: () => JSON.stringify({ etcdserver: '2.3.8', etcdcluster: '2.3.0' }),
  })
  return server
}
