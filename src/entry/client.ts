/**
 * The entry point of the client library: `import { MusterClient } from 'musterd/client'`.
 *
 * It lists the public exports, and adds sessions, locks, elections, service registration and discovery to the key-value client. It loads no
 * server code.
 */
import './check-node.ts'
import { type Registered, type RegisterOptions, register } from '../agents/register/register.ts'
import { type DiscoverOptions, discover, discoverNow, type InstanceList } from '../catalog/discover.ts'
import { MusterClient as KeyValueClient } from '../client/client.ts'
import { Election } from '../client/coordination/election.ts'
import { acquireLock, type Lock, type LockOptions } from '../client/coordination/lock.ts'
import { openSession, type Session, type SessionOptions } from '../client/coordination/session.ts'

export type { CloseOptions, Registered, RegisterOptions } from '../agents/register/register.ts'
export { ErrorCode } from '../api.ts'
export type { DiscoverOptions, InstanceList } from '../catalog/discover.ts'
export { RegisterError, type RegisterErrorCode } from '../catalog/errors.ts'
export type { LookOptions, ReadableLayout } from '../catalog/instance-list.ts'
export type { InstanceStatus, ServiceInstance } from '../catalog/record.ts'
export type { Member, Members } from '../client/cluster/members.ts'
export type { Status } from '../client/cluster/status.ts'
export type { RawAnswer, RequestOptions } from '../client/cluster-client.ts'
export type {
  CampaignOptions,
  Election,
  Leader,
  Standing,
  Term,
} from '../client/coordination/election.ts'
export { CoordinationError, type CoordinationErrorCode } from '../client/coordination/errors.ts'
export type { Lock, LockOptions } from '../client/coordination/lock.ts'
export type { Session, SessionOptions } from '../client/coordination/session.ts'
export { ApiError, ClientError, type ClientErrorCode } from '../client/errors.ts'
export {
  type Committed,
  type HistoryPage,
  type HistoryQuery,
  type PlannedChange,
  type Txn,
  type TxnChange,
  type TxnCondition,
  type TxnDelete,
  TxnError,
  type TxnSet,
} from '../client/keys/changes.ts'
export { type Codec, jsonCodec, textCodec } from '../client/keys/codec.ts'
export type { FoundDocument } from '../client/keys/document.ts'
export type {
  CallOptions,
  Condition,
  Decoding,
  DeleteOptions,
  Found,
  GetOptions,
  ListOptions,
  RefreshOptions,
  WriteOptions,
} from '../client/keys/key-options.ts'
export type { Keys } from '../client/keys/keys.ts'
export type { ListedNode } from '../client/keys/listing-parser.ts'
export type { Listing } from '../client/keys/listing-stream.ts'
export type { ChangeJson, EventJson, NodeJson } from '../client/keys/node.ts'
export type {
  ClientHooks,
  ClientLogger,
  ClientOptions,
  Connect,
  FailoverSeen,
  RequestSeen,
  Retry,
  RetrySeen,
  WatchLagSeen,
} from '../client/options.ts'
export { fromConnectionFile } from '../client/options.ts'
export type { ClientTls } from '../client/transport/credentials.ts'
export type { FollowOptions, FollowTogetherOptions, View } from '../client/watch/follow.ts'
export type { Position } from '../client/watch/history.ts'
export { NoStreams } from '../client/watch/stream.ts'
export type { Watched, WatchOptions } from '../client/watch/watch.ts'
export type { DocumentValue } from '../document/json.ts'

/**
 * A client of one cluster: muster, or any etcd with the v2 API (locks and elections need 2.3 or later). Close it at the end, or bind
 * it with `await using`.
 *
 * @example
 * await using client = new MusterClient({ endpoints: ['http://127.0.0.1:2379'] })
 * await using lock = await client.lock('/jobs/nightly')
 * await runJob({ fence: lock.fence, signal: lock.signal })
 */
export class MusterClient extends KeyValueClient {
  /** Opens a session, a heartbeat that keeps locks and leaderships alive. @throws RangeError; ClientError; the signal's reason. */
  session(options?: SessionOptions): Promise<Session> {
    return openSession(this, options)
  }

  /**
   * Waits until the lock is acquired. The key at `path` itself is not modified. Locks are advisory: send `lock.fence` with the operations
   * that the lock protects.
   * @throws CoordinationError if the given session has ended; RangeError; ClientError; the signal's reason.
   */
  lock(path: string, options?: LockOptions): Promise<Lock> {
    return acquireLock(this, path, options)
  }

  /**
   * Returns an election to campaign in or to observe. The key at `path` itself is not modified. @throws RangeError if the path is invalid.
   */
  election(path: string): Election {
    return new Election(this, path)
  }

  /**
   * Registers a service of this process, and keeps renewing it until it is closed, even across store failures.
   * @throws RegisterError for invalid names, addresses or durations; the signal's reason.
   */
  register(options: RegisterOptions): Promise<Registered> {
    return register(this, options)
  }

  /**
   * Yields the instances of a service, now and whenever they change. Critical and draining instances are included only with `healthyOnly:
   * false`. While no server is reachable, the last list is yielded once more as `stale`. Ends as `watch` does.
   * @throws RegisterError if the name is invalid; a ClientError that is not retryable.
   * @example
   * for await (const { instances } of client.discover('api')) pool.replace(instances)
   */
  discover(name: string, options?: DiscoverOptions): AsyncGenerator<InstanceList, void, void> {
    return discover(this, name, options)
  }

  /** The current instances of a service. @throws RegisterError if the name is invalid; ClientError; the signal's reason. */
  discoverNow(name: string, options?: DiscoverOptions): Promise<InstanceList> {
    return discoverNow(this, name, options)
  }
}
export type { Renewed } from '../client/keys/renew.ts'
