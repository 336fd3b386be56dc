/**
 * What registering needs from outside: a store of keys, and how an instance stands with it.
 *
 * Owns: the interface. `client-store.ts` gives the store over the client; tests give one that fails as they please.
 */

import type { PlacedKey } from '../../catalog/layouts/keys.ts'

/**
 * - `away`: the last attempt to reach the store failed, and what is known is from before.
 * - `refused`: the store answers, and will not have one of the keys.
 * - `yielded`: a later registration stands under the same id; nothing is written until it is gone.
 */
export type StoreState = 'pending' | 'registered' | 'away' | 'refused' | 'yielded' | 'closed'

/** A key as read. */
export interface StoredKey {
  /** Empty for a directory. */
  readonly value: string
  readonly directory: boolean
  /** It has no TTL, or had none before a heartbeat gave it one: somebody wrote it by hand, for agents give TTLs. */
  readonly permanent: boolean
  /** Of a key with a TTL, where it was read: the index of its last write or renewal, and the seconds that it has left. */
  readonly renewal?: { readonly index: number; readonly ttl: number }
}

/** A key as a heartbeat finds it. */
export interface RefreshedKey extends StoredKey {
  /** The heartbeat itself took the value away: an etcd before 2.3, to which it is a write of nothing. */
  readonly isEmptied: boolean
}

/** Keys with a TTL. Every method rejects with a `ClientError` when the store cannot be asked, and with the signal's reason. */
export interface KeyStore {
  /** What stands there by a linearizable read; undefined: nothing. */
  read(path: string, signal: AbortSignal): Promise<StoredKey | undefined>
  /** Writes a value, whatever was there. @param ttl whole seconds; undefined: permanent. */
  write(path: string, value: string, ttl: number | undefined, signal: AbortSignal): Promise<void>
  /** Writes a permanent value unless something is there. */
  add(path: string, value: string, signal: AbortSignal): Promise<void>
  /** Makes a directory with a TTL, or gives that TTL to the one that is there. */
  makeDirectory(path: string, ttl: number, signal: AbortSignal): Promise<void>
  /** Begins the TTL anew and wakes no watcher. What stands there; undefined: nothing does. */
  refresh(path: string, ttl: number, signal: AbortSignal): Promise<RefreshedKey | undefined>
  /**
   * Begins many TTLs anew. For each path the CRC-32 of its value; null: it was not renewed. Where the store has no such request, this is
   * missing or rejects.
   */
  renew?(paths: readonly string[], ttl: number, signal: AbortSignal): Promise<readonly (number | null)[]>
  /**
   * Writes all these keys at once, in order. If something stands at one that belongs to a single instance, it writes none and returns that one.
   * Where the store has no transactions, this is missing or rejects.
   */
  createAll?(keys: readonly PlacedKey[], ttl: number, signal: AbortSignal): Promise<PlacedKey | undefined>
  /** Removes a key if it has this value: `other`: it has another and stays. */
  removeIf(path: string, value: string, signal: AbortSignal): Promise<'removed' | 'gone' | 'other'>
  /** Removes a key, if it is there. */
  remove(path: string, signal: AbortSignal): Promise<void>
  /** Removes a directory with all that is in it, if it is there. */
  removeDirectory(path: string, signal: AbortSignal): Promise<void>
  /** Adds a key with a TTL; false: something is there. */
  claim(path: string, value: string, ttl: number, signal: AbortSignal): Promise<boolean>
  /**
   * Paths and values of what is below a directory, hidden names left out; a directory has undefined. Empty when it is not there. At
   * most `max`.
   */
  list(directory: string, max: number, signal: AbortSignal): Promise<ReadonlyMap<string, string | undefined>>
}
