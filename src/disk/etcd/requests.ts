/**
 * Decodes the entries of etcd's log into v2 store requests and membership changes, and recognizes v3 puts.
 *
 * `etcd-store.ts` executes the requests.
 */
import { ProtoMessage } from './protobuf.ts'

const METHODS = ['PUT', 'POST', 'DELETE', 'GET', 'QGET', 'SYNC'] as const

/** A v2 API request, as logged by the member that received it. */
export interface EtcdRequest {
  readonly method: (typeof METHODS)[number]
  /** `/0/…` is the cluster, `/1/…` the keys, `/2/…` users and roles. */
  readonly path: string
  readonly value: string
  readonly dir: boolean
  readonly prevValue: string
  readonly prevIndex: bigint
  /** Undefined if not given. */
  readonly prevExist: boolean | undefined
  /** In nanoseconds since 1970. Undefined for a key without a TTL. */
  readonly expirationNs: bigint | undefined
  readonly recursive: boolean
  readonly refresh: boolean
  /** For a SYNC, the time up to which keys expire, in nanoseconds since 1970. */
  readonly timeNs: bigint
}

/** etcd's stored attributes of a member, apart from its name and client URLs. */
export interface RaftAttributes {
  readonly peerURLs?: readonly string[] | null
  readonly isLearner?: boolean
}

/** A proposed membership change. etcd may have rejected it. */
export interface EtcdMemberChange {
  readonly kind: 'add' | 'remove' | 'update' | 'promote'
  /** In hex without leading zeros. */
  readonly id: string
  readonly attributes: RaftAttributes
}

/** The key in which etcd records the oldest version among its members. */
export const VERSION_PATH = '/0/version'

/** Field numbers of `InternalRaftRequest`, which wraps every request since etcd 3.0. */
const InternalRequestField = { api2: 2, put: 4, transaction: 6, clusterVersion: 1300, memberAttributes: 1301 } as const
/** Indexed by Raft's `ConfChangeType`. The last one adds a learner. */
const CONF_CHANGE_KINDS = ['add', 'remove', 'update', 'add'] as const

/**
 * Returns `api3Put` for an entry that may store a v3 key, and undefined for an entry that stores no key, such as a read, an alarm or a
 * lease.
 *
 * @throws Error if the entry is not a request.
 */
export function readRequest(data: Uint8Array): EtcdRequest | 'api3Put' | undefined {
  const message = new ProtoMessage(data)
  if (isMethod(message.text(2))) return requestOf(message)
  const inner = (field: number): ProtoMessage => new ProtoMessage(message.bytes(field))
  if (message.has(InternalRequestField.api2)) return requestOf(inner(InternalRequestField.api2))
  // These two are v3 requests that nevertheless write to the v2 store.
  if (message.has(InternalRequestField.clusterVersion))
    return plainPut(VERSION_PATH, inner(InternalRequestField.clusterVersion).text(1))
  if (message.has(InternalRequestField.memberAttributes))
    return attributesPut(inner(InternalRequestField.memberAttributes))
  return message.has(InternalRequestField.put) || mayPut(inner(InternalRequestField.transaction))
    ? 'api3Put'
    : undefined
}

/** @throws Error if the entry is not a membership change. */
export function readMemberChange(data: Uint8Array): EtcdMemberChange {
  const message = new ProtoMessage(data)
  const kind = CONF_CHANGE_KINDS[message.number(2)]
  if (kind === undefined) throw new Error(`a change of members has the type ${message.bigint(2)}`)
  const context = JSON.parse(message.text(4) || '{}') as RaftAttributes & { readonly isPromote?: boolean }
  return {
    kind: kind === 'add' && context.isPromote === true ? 'promote' : kind,
    id: message.bigint(3).toString(16),
    attributes: { peerURLs: context.peerURLs ?? [], isLearner: context.isLearner ?? false },
  }
}

/** A PUT without conditions or time to live. */
export function plainPut(path: string, value: string): EtcdRequest {
  const conditions = { prevValue: '', prevIndex: 0n, prevExist: undefined }
  const rest = { dir: false, expirationNs: undefined, recursive: false, refresh: false, timeNs: 0n }
  return { method: 'PUT', path, value, ...conditions, ...rest }
}

function attributesPut(request: ProtoMessage): EtcdRequest {
  const attributes = new ProtoMessage(request.bytes(2))
  const clientURLs = attributes.repeatedBytes(2).map((url) => Buffer.from(url).toString('utf8'))
  const value = JSON.stringify({ name: attributes.text(1), clientURLs })
  return plainPut(`/0/members/${request.bigint(1).toString(16)}/attributes`, value)
}

/** Whether either branch of a transaction has a put (field 2), perhaps within another transaction (field 4). */
function mayPut(transaction: ProtoMessage): boolean {
  return [...transaction.repeatedBytes(2), ...transaction.repeatedBytes(3)]
    .map((bytes) => new ProtoMessage(bytes))
    .some((operation) => operation.has(2) || mayPut(new ProtoMessage(operation.bytes(4))))
}

function requestOf(message: ProtoMessage): EtcdRequest {
  const method = message.text(2)
  if (!isMethod(method)) throw new Error(`a request has the method "${method}"`)
  const expiration = BigInt.asIntN(64, message.bigint(9))
  return {
    method,
    path: message.text(3),
    value: message.text(4),
    dir: message.flag(5),
    prevValue: message.text(6),
    prevIndex: message.bigint(7),
    prevExist: message.has(8) ? message.flag(8) : undefined,
    expirationNs: expiration === 0n ? undefined : expiration,
    recursive: message.flag(12),
    refresh: message.flag(17),
    timeNs: BigInt.asIntN(64, message.bigint(15)),
  }
}

function isMethod(text: string): text is EtcdRequest['method'] {
  return (METHODS as readonly string[]).includes(text)
}
