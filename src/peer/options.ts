/**
 * Options of the peer layer: identity, limits with their defaults, and the interfaces that it calls. The values come from `server/config/`
 * and `server/cluster/replication.ts`.
 */

import type { RequestListener, Server, ServerOptions } from 'node:http'
import type { ConnectionOptions } from 'node:tls'
import type { Log } from '../platform/logger.ts'
import type { InstallSnapshot } from '../raft/message.ts'
import type { MemberId } from '../raft/types.ts'
import type { BindingTableData } from '../replica/membership/binding-table.ts'
import type { Clock, PeerEvents } from '../replica/ports.ts'

/** This member's identity, which is compared in every handshake. */
export interface PeerIdentity {
  /** Lower-case hex without leading zeros. */
  readonly clusterId: string
  readonly memberId: MemberId
  /** Cluster-scoped settings: all members must have the same. Milliseconds. */
  readonly heartbeatMs: number
  readonly electionMs: number
  /**
   * Our peer URLs, for members that do not have us in their list yet and would otherwise reject us. Read for each handshake, since they may
   * change.
   */
  readonly peerUrls?: readonly string[]
  /** Our current URLs, if they differ from those in the member list. Read for each handshake. */
  readonly newPeerUrls?: readonly string[]
  /** The binding table, which binds each member id to one data directory. Read for each handshake. */
  readonly bindings: BindingTableData
  /**
   * The cluster's feature level (`store/commands/feature-level.ts`), the highest that we agree to, and the highest that this release
   * supports. Read for each handshake.
   */
  readonly featureLevels: { readonly inUse: number; readonly agreed: number; readonly supported: number }
}

/** All limits of the peer layer. */
export interface PeerLimits {
  /** Largest frame in either direction, in bytes. A longer outgoing frame is dropped, and a longer incoming frame closes the stream. */
  readonly frameBytesMax: number
  /** Bytes that may be queued on one peer's socket. Further messages are dropped, and `onUnreachable` is called. */
  readonly sendQueueBytesMax: number
  /** The interval at which each end of a stream sends a keep-alive. */
  readonly keepAliveMs: number
  /** A stream that receives nothing for this long is closed. A multiple of `keepAliveMs`. */
  readonly keepAliveTimeoutMs: number
  /** Timeout of one dial attempt, including the handshake response. */
  readonly dialTimeoutMs: number
  /** The backoff between rounds of dialling doubles from the minimum to the maximum, with jitter. */
  readonly backoffMsMin: number
  readonly backoffMsMax: number
  /** A stream that was open for less than this is redialled with backoff instead of immediately. */
  readonly stableStreamMs: number
  /** A snapshot stream on which no byte moved for this long is aborted, milliseconds. */
  readonly snapshotIdleMs: number
  /** Connected peers that belong to our cluster but are not in our member list yet. Further ones are rejected. */
  readonly unknownPeersMax: number
  /** Connections to one peer URL. Further ones are closed at once. */
  readonly connectionsMax: number
  /** Time for a client to send its request headers. */
  readonly headersTimeoutMs: number
  /** How long closing waits for queued bytes to be sent before it destroys the sockets. */
  readonly closeTimeoutMs: number
}

export const PEER_LIMITS: PeerLimits = {
  frameBytesMax: 64 * 1024 * 1024,
  sendQueueBytesMax: 64 * 1024 * 1024,
  keepAliveMs: 1_000,
  keepAliveTimeoutMs: 5_000,
  dialTimeoutMs: 2_000,
  backoffMsMin: 50,
  backoffMsMax: 2_000,
  stableStreamMs: 1_000,
  snapshotIdleMs: 30_000,
  unknownPeersMax: 16,
  connectionsMax: 256,
  headersTimeoutMs: 5_000,
  closeTimeoutMs: 500,
}

/** TLS between members, implemented in `server/tls/`. Without it, https URLs are dialled with the library's defaults. */
export interface PeerTls {
  /** Returns our certificates and the verification settings. Called for each connection, because they can change. */
  connectOptions(): Pick<ConnectionOptions, 'secureContext' | 'rejectUnauthorized' | 'checkServerIdentity'>
  /** Describes why a connection failed. Returns undefined if TLS is not the reason. */
  describeTlsError(error: Error): string | undefined
  /** Creates the server for an https URL, with the same arguments as `node:http`. @param alsoAcceptsHttp An http URL shares the address. */
  createServer(options: ServerOptions, listener: RequestListener, alsoAcceptsHttp?: boolean): Server
}

/** Options shared by the transport and the server. */
export interface PeerOptions {
  readonly identity: PeerIdentity
  readonly events: PeerEvents
  readonly log: Log
  readonly clock: Clock
  /** Uniform in [0, 1). Adds jitter to redials. */
  readonly random: () => number
  readonly limits: PeerLimits
  readonly tls?: PeerTls
}

/** A snapshot to send. It holds the current state, which may be newer than the one that the Raft core offered. */
export interface OutgoingSnapshot {
  /** The message with the metadata of the state that the chunks hold. */
  readonly message: InstallSnapshot
  /**
   * The encoded rows. The consumer requests at least one chunk, and calls `return()` if it stops early. Both that and reaching the end
   * release the underlying state.
   */
  readonly chunks: AsyncIterable<Uint8Array>
}

/** Provides outgoing snapshots. Implemented with `store/saving/snapshot.ts`. */
export interface SnapshotSource {
  /** Opens a consistent view of the state. Resolves with undefined if the offer's term has ended. Rejects if no view can be opened. */
  open(offer: InstallSnapshot): Promise<OutgoingSnapshot | undefined>
}

/** Receives incoming snapshots. Implemented with `store/saving/snapshot.ts` and the replica. */
export interface SnapshotSink {
  /**
   * Stores the chunks beside the live state. Resolves with true if the snapshot is complete and intact, and was passed on with `message`.
   * On false or a rejection it was discarded. `chunks` throws if the stream breaks, and nothing may be kept then.
   */
  stage(from: MemberId, message: InstallSnapshot, chunks: AsyncIterable<Uint8Array>): Promise<boolean>
}

export interface PeerTransportOptions extends PeerOptions {
  readonly snapshotSource: SnapshotSource
  /** Called when `by` rejects us because we were removed from the cluster. May be called repeatedly, for several members. */
  onRemoved(by: MemberId): void
  /** Called when a stream to `id` was opened at `url`. */
  onPeerReached?(id: MemberId, url: string): void
}

/** A member as the peer listener shows it at `/members`. */
export interface PeerListedMember {
  readonly id: MemberId
  readonly name: string
  readonly peerURLs: readonly string[]
  readonly clientURLs: readonly string[]
}
