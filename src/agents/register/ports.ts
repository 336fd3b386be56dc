/**
 * The store interface that registration depends on, and the states of a registration.
 *
 * `client-store.ts` implements it with the client. Tests use a fake that injects failures.
 */

import type { RegistrationKey } from '../../catalog/layouts/keys.ts'

/**
 * The state of a registration in the store. The values appear in status output.
 * - `away`: the store is unreachable, so the known state may be out of date.
 * - `refused`: the store responds, but refuses one of the keys.
 * - `yielded`: a later registration has the same id. Nothing is written until it is gone.
 */
export type RegistrationState = 'pending' | 'registered' | 'away' | 'refused' | 'yielded' | 'closed'

/** A key as read from the store. */
export interface StoredKey {
  /** Empty for a directory. */
  readonly value: string
  readonly directory: boolean
  /** The key has no TTL, or had none before this refresh. Agents always set a TTL, so it was written by hand. */
  readonly permanent: boolean
  /** Set by `read` for a key with a TTL: the index of its last write or renewal, and its remaining seconds. */
  readonly renewal?: { readonly index: number; readonly ttl: number }
}

/** A key as returned by a refresh. */
export interface RefreshedKey extends StoredKey {
  /** The refresh itself erased the value. etcd before 2.3 treats a refresh as a write of an empty value. */
  readonly clearedValue: boolean
}

/** A store of keys with TTLs. Every method rejects with a `ClientError` if the request fails, or with the signal's reason. */
export interface KeyStore {
  /** A linearizable read. Returns undefined if the key does not exist. */
  read(path: string, signal: AbortSignal): Promise<StoredKey | undefined>
  /** Writes a value unconditionally. @param ttl Whole seconds, or undefined for a permanent key. */
  write(path: string, value: string, ttl: number | undefined, signal: AbortSignal): Promise<void>
  /** Writes a permanent value unless the key exists. */
  add(path: string, value: string, signal: AbortSignal): Promise<void>
  /** Creates a directory with a TTL, or sets the TTL of the existing one. */
  makeDirectory(path: string, ttl: number, signal: AbortSignal): Promise<void>
  /** Resets the TTL without waking watchers. Returns the key, or undefined if it does not exist. */
  refresh(path: string, ttl: number, signal: AbortSignal): Promise<RefreshedKey | undefined>
  /**
   * Resets the TTLs of many keys. Returns the CRC-32 of each key's value, or null for a key that was not renewed. If the store does not
   * support bulk renewal, this method is missing or rejects.
   */
  renew?(paths: readonly string[], ttl: number, signal: AbortSignal): Promise<readonly (number | null)[]>
  /**
   * Writes all keys atomically, in order. If a key that belongs to a single instance already exists, it writes nothing and returns that
   * key. If the store does not support transactions, this method is missing or rejects.
   */
  createAll?(keys: readonly RegistrationKey[], ttl: number, signal: AbortSignal): Promise<RegistrationKey | undefined>
  /** Removes a key if it has this value. Returns `other` if it has a different value. */
  removeIfValue(path: string, value: string, signal: AbortSignal): Promise<'removed' | 'gone' | 'other'>
  /** Removes a key, if it is there. */
  remove(path: string, signal: AbortSignal): Promise<void>
  /** Removes a directory recursively, if it exists. */
  removeDirectory(path: string, signal: AbortSignal): Promise<void>
  /** Creates a key with a TTL. Returns false if the key exists with another value. */
  claim(path: string, value: string, ttl: number, signal: AbortSignal): Promise<boolean>
  /**
   * Returns at most `max` paths below a directory with their values, without hidden keys. A subdirectory has the value undefined. The map
   * is empty if the directory does not exist.
   */
  list(directory: string, max: number, signal: AbortSignal): Promise<ReadonlyMap<string, string | undefined>>
}

/** Handles the case that an instance with another address has the same id. */
export interface IdCollisionHandler {
  /** Whether the first write is create-only. Otherwise it replaces any existing value. */
  readonly isCreateOnly: boolean
  useFallbackId(): void
}
