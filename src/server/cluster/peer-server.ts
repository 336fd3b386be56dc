/** Builds the listener for other members: which part of this member answers which of their requests. */
import { PeerServer } from '../../peer/server.ts'
import type { MemberId } from '../../raft/types.ts'
import { memberId } from '../../raft/types.ts'
import { giveSeat } from '../../replica/admission/seats.ts'
import { systemClock } from '../clock.ts'
import type { MemberContext } from '../context.ts'
import type { Health } from '../health/health.ts'
import { replace } from '../recovery/rejoin.ts'
import type { MemberReporter } from './member-report.ts'
import type { Replication } from './replication.ts'

export function buildPeerServer(
  { log }: MemberContext,
  { replica, driver, transport, handshakes, peerOptions }: Replication,
  { consistency, vitals }: Health,
  reports: MemberReporter,
): PeerServer {
  const isConnected = (other: MemberId): boolean =>
    server.connected().includes(other) ||
    transport.status().some((remote) => remote.id === other && remote.connectedSinceMs !== undefined)
  const server = new PeerServer({
    ...peerOptions,
    transport,
    comparisons: consistency,
    reports,
    vitals,
    snapshotSink: {
      stage: async (_from, message, chunks) =>
        !vitals.isAside && driver.stage(message, chunks as AsyncIterable<Buffer>),
    },
    isMember: (other) => replica.members.isServed(other),
    isRemoved: (other) => replica.store.members.isRemoved(other) && !replica.members.isServed(other),
    members: () => replica.store.members.list().map((member) => ({ ...member, id: memberId(member.id) })),
    appliedIndex: () => replica.store.appliedIndex,
    objectionTo: handshakes.objectionTo,
    greeted: handshakes.greeted,
    seat: (wish) => giveSeat({ replica, isConnected, log }, wish),
    rejoin: (wish) => replace({ replica, isConnected, clock: systemClock, log }, wish),
    version: () => JSON.stringify({ etcdserver: '2.3.8', etcdcluster: '2.3.0' }),
  })
  return server
}
