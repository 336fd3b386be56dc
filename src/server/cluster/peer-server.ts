/** Builds the listener for other members: which part of this member answers which of their requests. */
import { PeerServer } from '../../peer/server.ts'
import type { MemberId } from '../../raft/types.ts'
import { memberId } from '../../raft/types.ts'
import { handleJoinRequest } from '../../replica/admission/join-handler.ts'
import { StoreError } from '../../store/errors.ts'
import type { MemberContext } from '../context.ts'
import type { Health } from '../health/health.ts'
import type { MemberReporter } from './member-report.ts'
import type { Replication } from './replication.ts'

const TELL_AGAIN_MS = 60_000

export function buildPeerServer(
  { log }: MemberContext,
  { replica, driver, transport, handshakes, peerOptions }: Replication,
  { consistency, vitals }: Health,
  reports: MemberReporter,
): PeerServer {
  const isConnected = (other: MemberId): boolean =>
    server.connected().includes(other) ||
    transport.status().some((remote) => remote.id === other && remote.connectedSinceMs !== undefined)
  let toldAtMs = Number.NEGATIVE_INFINITY
  // Otherwise only the leader would hear why.
  const tellDiskFailure = (error: unknown): never => {
    if (
      error instanceof StoreError &&
      error.code === 'MUSTER_DISK_FAILED' &&
      performance.now() - toldAtMs > TELL_AGAIN_MS
    ) {
      toldAtMs = performance.now()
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
        !vitals.isAside && driver.stage(message, chunks as AsyncIterable<Buffer>).catch(tellDiskFailure),
    },
    isMember: (other) => replica.members.receivesLog(other),
    isRemoved: (other) => replica.store.members.isRemoved(other) && !replica.members.receivesLog(other),
    members: () => replica.store.members.list().map((member) => ({ ...member, id: memberId(member.id) })),
    appliedIndex: () => replica.store.appliedIndex,
    checkBindings: handshakes.objectionTo,
    onHandshake: handshakes.greeted,
    handleJoin: (wish) => handleJoinRequest({ replica, isConnected, log }, wish),
    version: () => JSON.stringify({ etcdserver: '2.3.8', etcdcluster: '2.3.0' }),
  })
  return server
}
