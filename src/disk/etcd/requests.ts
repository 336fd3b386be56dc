/**
 * What an entry of etcd's log asks of its v2 store.
 *
 * Owns: the fields of a request, and telling requests of API 3 apart. Leaves to others: carrying them out (`etcd-store.ts`).
 */
import { Message } from './protobuf.ts'

const METHODS = ['PUT', 'POST', 'DELETE', 'GET', 'QGET', 'SYNC'] as const

/** A request of API 2, as the member that received it wrote it down. */
export interface EtcdRequest {
  readonly method: (typeof METHODS)[number]
  /** `/0/…` is the cluster, `/1/…` the keys, `/2/…` users and roles. */
  readonly path: string
  readonly value: string
  readonly dir: boolean
  readonly prevValue: string
  readonly prevIndex: bigint
  /** Undefined: not given. */
  readonly prevExist: boolean | undefined
  /** Nanoseconds since 1970; undefined: permanent. */
  readonly expirationNs: bigint | undefined
  readonly recursive: boolean
  readonly refresh: boolean
  /** Of a SYNC: what falls due until then, nanoseconds since 1970. */
  readonly timeNs: bigint
}

/** What etcd stores of a member, apart from its name and client URLs. */
export interface RaftAttributes {
  readonly peerURLs?: readonly string[] | null
  readonly isLearner?: boolean
}

/** A change of the members that was asked for. etcd may have refused it. */
export interface EtcdMemberChange {
  readonly kind: 'add' | 'remove' | 'update' | 'promote'
  /** In hex without leading zeros. */
  readonly id: string
  readonly attributes: RaftAttributes
}

/** Where etcd notes the oldest version among its members. */
export const VERSION_PATH = '/0/version'

/** Fields of the message that wraps every request since 3.0. */
const Wrapped = { api2: 2, put: 4, transaction: 6, clusterVersion: 1300, memberAttributes: 1301 } as const
/** By raft's numbers. The last one adds a learner. */
const CHANGES = ['add', 'remove', 'update', 'add'] as const

/**
 * `api3Put` for an entry that may store a key of API 3. Undefined for one that stores no key at all: a read, an alarm, a lease.
 *
 * @throws Error for one that is no request.
 */
export function readRequest(data: Uint8Array): EtcdRequest | 'api3Put' | undefined {
  const message = new Message(data)
  if (isMethod(message.text(2))) return requestOf(message)
  const inner = (field: number): Message => new Message(message.bytes(field))
  if (message.has(Wrapped.api2)) return requestOf(inner(Wrapped.api2))
  // These two belong to API 3, and write to the store of API 2 all the same.
  if (message.has(Wrapped.clusterVersion)) return plainPut(VERSION_PATH, inner(Wrapped.clusterVersion).text(1))
  if (message.has(Wrapped.memberAttributes)) return attributesPut(inner(Wrapped.memberAttributes))
  return message.has(Wrapped.put) || mayPut(inner(Wrapped.transaction)) ? 'api3Put' : undefined
}

/** @throws Error for an entry that is no change of members. */
export function readMemberChange(data: Uint8Array): EtcdMemberChange {
  const message = new Message(data)
  const kind = CHANGES[message.number(2)]
  if (kind === undefined) throw new Error(`a change of members has the type ${message.big(2)}`)
  const context = JSON.parse(message.text(4) || '{}') as RaftAttributes & { readonly isPromote?: boolean }
  return {
    kind: kind === 'add' && context.isPromote === true ? 'promote' : kind,
    id: message.big(3).toString(16),
    attributes: { peerURLs: context.peerURLs ?? [], isLearner: context.isLearner ?? false },
  }
}

/** A PUT without conditions or time to live. */
export function plainPut(path: string, value: string): EtcdRequest {
  const conditions = { prevValue: '', prevIndex: 0n, prevExist: undefined }
  const rest = { dir: false, expirationNs: undefined, recursive: false, refresh: false, timeNs: 0n }
  return { method: 'PUT', path, value, ...conditions, ...rest }
}

function attributesPut(request: Message): EtcdRequest {
  const attributes = new Message(request.bytes(2))
  const clientURLs = attributes.allBytes(2).map((url) => Buffer.from(url).toString('utf8'))
  const value = JSON.stringify({ name: attributes.text(1), clientURLs })
  return plainPut(`/0/members/${request.big(1).toString(16)}/attributes`, value)
}

/** Whether either branch of a transaction has a put (field 2), perhaps within another transaction (field 4). */
function mayPut(transaction: Message): boolean {
  return [...transaction.allBytes(2), ...transaction.allBytes(3)]
    .map((bytes) => new Message(bytes))
    .some((operation) => operation.has(2) || mayPut(new Message(operation.bytes(4))))
}

function requestOf(message: Message): EtcdRequest {
  const method = message.text(2)
  if (!isMethod(method)) throw new Error(`a request has the method "${method}"`)
  const expiration = BigInt.asIntN(64, message.big(9))
  return {
    method,
    path: message.text(3),
    value: message.text(4),
    dir: message.flag(5),
    prevValue: message.text(6),
    prevIndex: message.big(7),
    prevExist: message.has(8) ? message.flag(8) : undefined,
    expirationNs: expiration === 0n ? undefined : expiration,
    recursive: message.flag(12),
    refresh: message.flag(17),
    timeNs: BigInt.asIntN(64, message.big(15)),
  }
}

function isMethod(text: string): text is EtcdRequest['method'] {
  return (METHODS as readonly string[]).includes(text)
}
