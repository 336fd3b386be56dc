/** The option and result types of the methods in `keys.ts`. */
import type { Codec } from './codec.ts'
import type { EventJson } from './node.ts'

export interface CallOptions {
  /** Aborts the call, which rejects with the signal's reason. */
  readonly signal?: AbortSignal | undefined
  /** Overrides the client's `timeoutMs`. */
  readonly timeoutMs?: number | undefined
  /** Overrides the client's `retry.attemptsMax`. */
  readonly attemptsMax?: number | undefined
  /** Send the request only to this server. */
  readonly endpoint?: string | undefined
}

export interface GetOptions extends CallOptions {
  /** Read linearizably. */
  readonly quorum?: boolean
  /** Include all descendants. The whole response is held in memory, so use `list` for large trees. */
  readonly recursive?: boolean
  /** Sort children by key. */
  readonly sorted?: boolean
  /** Of in-order keys, list only the first, the one before this number, and this one. etcd and muster 1.3 ignore it, and list all. */
  readonly queueTicket?: number | undefined
}

export interface WriteOptions extends CallOptions {
  /** Whole seconds, or undefined for a permanent key. Every write replaces the TTL. */
  readonly ttl?: number | undefined
  /** Omit the nodes from the response, so that `node` is empty. etcd before 3.1 ignores this. */
  readonly brief?: boolean
}

/** The condition of a compare-and-swap or compare-and-delete. Set at least one field. */
export interface Condition {
  /** The `modifiedIndex` that the key must have. At least 1. */
  readonly prevIndex?: number | undefined
  /** The value that the key must have. It must not be empty, since the API cannot compare with an empty value. */
  readonly prevValue?: string | undefined
}

export interface RefreshOptions extends CallOptions, Condition {
  /** Seconds, a whole number. */
  readonly ttl: number
}

export interface DeleteOptions extends CallOptions {
  /** Allow deleting an empty directory. */
  readonly dir?: boolean
  /** Delete a directory with all its contents. */
  readonly recursive?: boolean
}

/** The option for values that are not plain text. */
export interface Decoding<T> {
  readonly codec: Codec<T>
}

/** The result of a read or write. */
export interface Found<T = string> extends EventJson {
  /** The decoded value of `node`, or the value that was written. Undefined for a directory, or if the value was omitted. */
  readonly value: T | undefined
  /** The store index of the response. For a write it is the index of that write. Start a watch at the next index. */
  readonly index: number
  readonly raftIndex: number
  readonly raftTerm: number
  /** Empty if the server does not report it. */
  readonly clusterId: string
  /** Status 201: the key is new. */
  readonly created: boolean
  /** The member marked its data as possibly stale, and no fresh member was found. */
  readonly stale?: true
}

export interface ListOptions extends CallOptions {
  /** Include hidden keys. muster only. With authentication enabled it needs root or the role `muster:backup`. */
  readonly hidden?: boolean
}
