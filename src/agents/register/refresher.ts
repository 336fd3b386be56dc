/**
 * Refreshes and compares the keys of one instance with one request per key, which works with any v2 store.
 *
 * It marks keys that need to be written again. `registration.ts` schedules the calls and does the writing.
 */

import type { RegistrationKey } from '../../catalog/layouts/keys.ts'
import type { AgentLog } from '../log.ts'
import { isPermanentRejection } from './outage-log.ts'
import type { OtherOwner, OwnershipChecker } from './ownership-checker.ts'
import type { KeyStore, RefreshedKey, StoredKey } from './ports.ts'
import { hasSameAddress } from './previous-registration.ts'
import type { WrittenKey, WrittenKeys } from './written-keys.ts'

export const MISSING_MESSAGE = 'the registration has expired or was removed: registering again'

export class Refresher {
  readonly #store: KeyStore
  readonly #written: WrittenKeys
  readonly #ownership: OwnershipChecker
  readonly #log: AgentLog
  /** False for etcd before 2.3, which treats a refresh as a write of an empty value. */
  #supportsRefresh = true

  constructor(store: KeyStore, written: WrittenKeys, ownership: OwnershipChecker, log: AgentLog) {
    this.#store = store
    this.#written = written
    this.#ownership = ownership
    this.#log = log
  }

  /** @returns a later registration with the same id, if one was found. @throws ClientError; the signal's reason. */
  async refresh(ttl: number, signal: AbortSignal): Promise<OtherOwner | undefined> {
    const renewable = this.#written.renewable()
    // Refresh concurrently: the order does not matter, and each request is slow on a busy machine.
    const results = await Promise.allSettled(
      renewable.map(async ({ key }) => ({ key, found: await this.#refreshOne(key, ttl, signal) })),
    )
    const refreshed = results.flatMap((result) => (result.status === 'fulfilled' ? [result.value] : []))
    for (const { key, found } of refreshed) {
      const otherOwner = found === undefined ? undefined : this.#ownership.otherOwnerAt(key, found)
      if (otherOwner !== undefined) return otherOwner
    }
    for (const { key, found } of refreshed) this.#handleRefreshed(key, found)
    results.forEach((result, at) => {
      if (result.status === 'fulfilled') return
      // A refused key must not stop the others. It is marked for rewriting, and that write reports the refusal.
      if (!isPermanentRejection(result.reason)) throw result.reason
      const written = renewable[at] as WrittenKey
      this.#written.set(written.key.path, { ...written, confirmed: false })
    })
    return undefined
  }

  /**
   * Reads one of the instance's keys, and marks it if the store differs. Returns and throws like `refresh`.
   * @param desired The key as it should be, or undefined if it should not exist.
   * @param containsOurValue See `WrittenKeys.remove`.
   */
  async compare(
    key: RegistrationKey,
    desired: RegistrationKey | undefined,
    containsOurValue: () => Promise<boolean | undefined>,
    signal: AbortSignal,
  ): Promise<OtherOwner | undefined> {
    const { path, kind } = key
    const written = this.#written.get(path)
    // An unconfirmed key will be written anyway, so it need not be read.
    if (desired !== undefined && written?.confirmed !== true) return undefined
    const found = await this.#store.read(path, signal)
    if (desired === undefined) {
      // Detect an address that should not exist, left by a delayed write of ours or by an earlier agent.
      const isLeftover =
        kind === 'directory'
          ? found?.directory === true && (await containsOurValue()) === true
          : kind === 'instance' && found?.directory === false && hasSameAddress(key, found)
      if (isLeftover) this.#written.set(path, { key, confirmed: false, possibleValues: [found?.value ?? ''] })
    } else if (
      found === undefined ||
      (found.value !== desired.value && (kind === 'instance' || kind === 'inDirectory'))
    ) {
      const otherOwner = found === undefined ? undefined : this.#ownership.otherOwnerAt(desired, found)
      if (otherOwner !== undefined) return otherOwner
      this.#logRewrite(desired, found)
      this.#written.set(path, { key: desired, confirmed: false, possibleValues: written?.possibleValues ?? [] })
    }
    return undefined
  }

  async #refreshOne(
    { path, kind }: RegistrationKey,
    ttl: number,
    signal: AbortSignal,
  ): Promise<RefreshedKey | undefined> {
    if (this.#supportsRefresh || kind !== 'instance') return this.#store.refresh(path, ttl, signal)
    return { value: '', directory: false, permanent: false, clearedValue: true }
  }

  #handleRefreshed(key: RegistrationKey, found: RefreshedKey | undefined): void {
    const { path, kind, value } = key
    if (found === undefined) {
      this.#logRewrite(key, found)
      // Mark all keys as unconfirmed, so that they are all written again in order.
      for (const [each, written] of this.#written) this.#written.set(each, { ...written, confirmed: false })
      return
    }
    if (kind !== 'instance' || (found.value === value && !found.directory)) return
    if (found.clearedValue) this.#supportsRefresh = false
    else this.#logRewrite(key, found)
    // Our refresh gave this hand-written value a TTL. Remember it as ours, or it would look like another agent's.
    if (found.permanent) this.#ownership.rememberValue({ ...key, value: found.value })
    this.#written.set(path, { key, confirmed: false, possibleValues: [value] })
  }

  /** Logs why a key is about to be written again. */
  #logRewrite(key: RegistrationKey, found: StoredKey | undefined): void {
    const { path } = key
    if (found === undefined) this.#log.warn({ path }, MISSING_MESSAGE)
    else if (this.#ownership.isEarlierVersion(key, found))
      this.#log.info({ path }, 'the store has an earlier version of this registration, as after a restore: updating it')
    else
      this.#log.warn(
        { path, value: found.value },
        'another client has overwritten this registration: registering again',
      )
  }
}
