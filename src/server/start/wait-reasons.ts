/**
 * Messages that explain why a starting member is waiting for the others. They are safe to show to any client.
 *
 * A member cannot check logins before it serves, so these messages contain only counts, error codes and fixed text. Addresses, names and
 * certificate details go only to the log.
 */
import type { PeerErrorCode } from '../../peer/errors.ts'
import type { RemoteStatus } from '../../peer/remote-peer.ts'
import type { PeerProbeResult } from '../../replica/admission/types.ts'

export const DISCOVERY_WAIT_REASON = 'waiting for the discovery service to list all members'
export const TAKEOVER_WAIT_REASON = "waiting for the other members, to take over etcd's data with them"

const CONNECTION_FAILURES: Partial<Record<PeerErrorCode, string>> = {
  MUSTER_PEER_TLS: 'a certificate is not trusted, or a clock is wrong',
  MUSTER_PEER_REFUSED: 'nothing listens at the peer port',
  MUSTER_PEER_UNREACHABLE: 'the connection fails',
  MUSTER_PEER_SILENT: 'the connection times out',
  MUSTER_PEER_CLOSED: 'the connection was closed',
}

/** For a member that has its data, and belongs to a cluster. */
export function majorityWaitReason(remotes: readonly Pick<RemoteStatus, 'connectedSinceMs' | 'lastFailure'>[]): string {
  const waiting = 'waiting until it has caught up with a majority of the cluster'
  const disconnected = remotes.filter(({ connectedSinceMs }) => connectedSinceMs === undefined)
  if (disconnected.length === 0) return waiting
  const codes = new Set(disconnected.flatMap(({ lastFailure }) => lastFailure?.code ?? []))
  const causes = Array.from(codes, (code) => `${code}: ${CONNECTION_FAILURES[code] ?? 'the peer handshake fails'}`)
  const count = `It has no connection to ${disconnected.length} of ${remotes.length} other members`
  return `${waiting}. ${count}${causes.length === 0 ? '' : ` (${causes.join('; ')})`}`
}

/** For a member that bootstraps, joins or rejoins a cluster. @param replies The results of probing the other members' peer ports. */
export function admissionWaitReason(replies: readonly PeerProbeResult[]): string {
  const reached = replies.filter((reply) => !('silence' in reply)).length
  const goal = replies.some((reply) => 'listing' in reply)
    ? 'to be admitted to the cluster'
    : 'to found or join a cluster'
  return `waiting ${goal}. It reaches ${reached} of ${replies.length} peer URLs of other members`
}
