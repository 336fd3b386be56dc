/** What the calls of `keys.ts` take and give. Types only. */
import type { Codec } from './codec.ts'
import type { EventJson } from './node.ts'

export interface CallOptions {
  /** Ends the call; it rejects with the signal's reason. */
  readonly signal?: AbortSignal | undefined
  /** Instead of the client's, milliseconds. */
  readonly timeoutMs?: number | undefined
  /** Instead of the client's `retry.attemptsMax`. */
  readonly attemptsMax?: number | undefined
  /** Ask this server and no other. */
  readonly endpoint?: string | undefined
}

export interface GetOptions extends CallOptions {
  /** Read linearizably. */
  readonly quorum?: boolean
  /** With all that is below, not only the direct children. The answer is held whole: `list` is for many. */
  readonly recursive?: boolean
  /** Children in the order of their keys. */
  readonly sorted?: boolean
}

export interface WriteOptions extends CallOptions {
  /** Seconds, a whole number; undefined: permanent. Every write replaces the TTL. */
  readonly ttl?: number | undefined
  /** Leave the nodes out of the answer: `node` is then empty. muster and etcd 3.1 and later; others send all the same. */
  readonly brief?: boolean
}

/** What must hold for a comparing call. At least one. */
export interface Condition {
  /** The `modifiedIndex` that the key must have; from 1 on. */
  readonly prevIndex?: number | undefined
  /** The value that it must have. Not empty: the API cannot compare with an empty value. */
  readonly prevValue?: string | undefined
}

export interface RefreshOptions extends CallOptions, Condition {
  /** Seconds, a whole number. */
  readonly ttl: number
}

export interface DeleteOptions extends CallOptions {
  /** Allow an empty directory. */
  readonly dir?: boolean
  /** With all that is below. */
  readonly recursive?: boolean
}

/** For values that are more than text. */
export interface Decoding<T> {
  readonly codec: Codec<T>
}

/** What a call found or did. */
export interface Found<T = string> extends EventJson {
  /** The value of `node`, decoded; of a write, what was written. Undefined: a directory, or a value left out. */
  readonly value: T | undefined
  /** Store index at which the server answered. Of a write: the one it made. Watch from the next one on. */
  readonly index: number
  readonly raftIndex: number
  readonly raftTerm: number
  /** Empty when the server does not tell. */
  readonly clusterId: string
  /** Status 201: the key is new. */
  readonly created: boolean
  /** The member said that its data may be old, and no fresh one was found. */
  readonly stale?: true
}

export interface ListOptions extends CallOptions {
  /** Also what is hidden. muster only, and root only where authentication is enabled. */
  readonly hidden?: boolean
}
