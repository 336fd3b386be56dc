/**
 * Determines which registration owns an instance id.
 *
 * Of two registrations with the same id, the later one (the successor) wins for as long as it is renewed. A value that we have not written
 * belongs to a successor, unless its timestamp is older than ours, as in a restored backup. `registration.ts` stops writing while a
 * successor exists.
 */

import { isCrashed } from '../../catalog/crash.ts'
import type { RegistrationKey } from '../../catalog/layouts/keys.ts'
import type { LayoutName } from '../../catalog/layouts/layout.ts'
import { formatAddress } from '../../catalog/names.ts'
import { parseRecord } from '../../catalog/record.ts'
import { isPermanentRejection } from './outage-log.ts'
import type { KeyStore, StoredKey } from './ports.ts'
import type { WrittenKeys } from './written-keys.ts'

/** Recent values remembered for each key, to recognize a delayed write as ours. An older value counts as another owner's. */
const REMEMBERED_VALUES_MAX = 16
/** The most entries read from one of our directories. This is more than we write there. */
const DIRECTORY_ENTRIES_MAX = 16

/** A registration that is not ours. */
export interface OtherOwner {
  readonly path: string
  readonly value: string
}

export class OwnershipChecker {
  readonly #store: KeyStore
  /** Only one layout decides ownership. With several, two registrations that start together could each find the other, and both yield. */
  readonly #decidingLayout: LayoutName | undefined
  readonly #writtenValues = new Map<string, readonly string[]>()
  /** The `since` timestamp of our first record. Empty if there is none. */
  #firstSince = ''
  /** The last observed renewal of a successor's key. */
  #successorRenewal: StoredKey['renewal']

  constructor(store: KeyStore, layouts: readonly LayoutName[]) {
    this.#store = store
    this.#decidingLayout = layouts.includes('registrator') ? 'registrator' : layouts[0]
  }

  /** Remembers a value that is about to be written. */
  rememberValue({ path, value }: RegistrationKey): void {
    this.#firstSince ||= sinceOf(value)
    const others = (this.#writtenValues.get(path) ?? []).filter((other) => other !== value)
    this.#writtenValues.set(path, [value, ...others].slice(0, REMEMBERED_VALUES_MAX))
  }

  /** Whether the key identifies the id's owner: the separate record if there is one, or else the first layout's key for the instance. */
  identifiesOwner({ identifiesOwner, layout }: RegistrationKey): boolean {
    return identifiesOwner === true && layout === this.#decidingLayout
  }

  /**
   * Returns the other registration that the stored value reveals, if any. An empty value has no owner, and a key without a TTL is not an
   * agent's.
   */
  otherOwnerAt(key: RegistrationKey, { value, directory, permanent }: StoredKey): OtherOwner | undefined {
    if (!this.identifiesOwner(key) || isWrittenByHand(key, permanent)) return undefined
    if (!directory && (value === '' || this.#isOurValue(key.path, value))) return undefined
    if (isCrashRecord(value)) return undefined
    const since = sinceOf(value)
    return since !== '' && since < this.#firstSince ? undefined : { path: key.path, value }
  }

  /** Whether the stored value is one that this instance had earlier, as in a restored backup. */
  isEarlierVersion(key: RegistrationKey, found: StoredKey): boolean {
    if (found.directory || isWrittenByHand(key, found.permanent)) return false
    const since = sinceOf(found.value)
    return this.#isOurValue(key.path, found.value) || (since !== '' && since < this.#firstSince)
  }

  /** Reads these keys to find another registration. @throws ClientError; the signal's reason. */
  async findOtherOwner(keys: Iterable<RegistrationKey>, signal: AbortSignal): Promise<OtherOwner | undefined> {
    for (const key of keys) {
      if (!this.identifiesOwner(key)) continue
      try {
        const found = await this.#store.read(key.path, signal)
        const otherOwner = found === undefined ? undefined : this.otherOwnerAt(key, found)
        if (otherOwner !== undefined) return otherOwner
      } catch (error) {
        // A client with write but no read permission cannot check, and assumes that there is no other owner.
        if (!isPermanentRejection(error)) throw error
      }
    }
    return undefined
  }

  /**
   * Call this before the first write. Returns an existing registration with another address, if any. If two start at once, only one can
   * create the record.
   * @throws As `findOtherOwner`.
   */
  async claim(
    keys: readonly RegistrationKey[],
    ttl: number,
    writtenKeys: WrittenKeys,
    signal: AbortSignal,
  ): Promise<OtherOwner | undefined> {
    const key = keys.find((each) => this.identifiesOwner(each))
    if (key === undefined) return undefined
    const { path, value, layout } = key
    try {
      if (layout === 'registrator') {
        this.rememberValue(key)
        writtenKeys.markPending(key)
        if (await this.#store.claim(path, value, ttl, signal)) return undefined
      }
      const found = { path, value: (await this.#store.read(path, signal))?.value ?? '' }
      return hasOtherAddress(found, keys) ? found : undefined
    } catch (error) {
      if (!isPermanentRejection(error)) throw error
      return undefined
    }
  }

  /** Whether no live registration holds the keys that identify the owner. @throws ClientError; the signal's reason. */
  async isFree(keys: readonly RegistrationKey[], signal: AbortSignal): Promise<boolean> {
    for (const key of keys) {
      const found = this.identifiesOwner(key) ? await this.#store.read(key.path, signal) : undefined
      if (found !== undefined && !isWrittenByHand(key, found.permanent) && this.#isRenewed(found)) return false
    }
    return true
  }

  /**
   * Whether a directory holds our value. Undefined if it holds no value that identifies an owner.
   * @param ownerKey The key of that value.
   * @throws ClientError; the signal's reason.
   */
  async containsOurValue(
    directory: string,
    ownerKey: RegistrationKey | undefined,
    signal: AbortSignal,
  ): Promise<boolean | undefined> {
    const value = (await this.#store.list(directory, DIRECTORY_ENTRIES_MAX, signal)).get(ownerKey?.path ?? '')
    if (value === undefined || ownerKey === undefined) return undefined
    return value === ownerKey.value || this.#isOurValue(ownerKey.path, value)
  }

  /**
   * Whether another agent still renews the key, as agents do three times per TTL. This uses the cluster's clock, which stops while renewals
   * are impossible.
   */
  #isRenewed({ value, renewal }: StoredKey): boolean {
    if (isCrashRecord(value)) return false
    if (renewal === undefined) return true
    if (this.#successorRenewal?.index !== renewal.index) this.#successorRenewal = renewal
    const ttl = parseRecord('', '', value)?.ttl || this.#successorRenewal.ttl
    return this.#successorRenewal.ttl - renewal.ttl <= Math.max(1, ttl / 2)
  }

  #isOurValue(path: string, value: string): boolean {
    return this.#writtenValues.get(path)?.includes(value) === true
  }
}

/** Whether the other registration has a different address than these keys. */
export function hasOtherAddress({ path, value }: OtherOwner, keys: readonly RegistrationKey[]): boolean {
  const addressIn = (text = ''): string => {
    const record = parseRecord('', '', text)
    return record === undefined ? text : formatAddress(record)
  }
  return (
    value !== '' &&
    !isCrashRecord(value) &&
    addressIn(value) !== addressIn(keys.find((key) => key.path === path)?.value)
  )
}

function isCrashRecord(value: string): boolean {
  return isCrashed(parseRecord('', '', value))
}

/** Agents set a TTL on all their keys, except inside a directory that has the TTL. So a permanent key was written by hand. */
function isWrittenByHand({ kind }: RegistrationKey, permanent: boolean): boolean {
  return permanent && kind === 'instance'
}

function sinceOf(value: string): string {
  return parseRecord('', '', value)?.since ?? ''
}
