/**
 * Whose registration stands under an id.
 *
 * Owns: the values that an instance has written lately, and which of its keys tell. Of two registrations under one id the later
 * one counts while it is renewed. What we have not written is a successor's, unless its date is before ours, as in a restored backup.
 * Leaves to others: giving way (registration).
 */

import { isCrashed } from '../../catalog/crash.ts'
import type { PlacedKey } from '../../catalog/layouts/keys.ts'
import type { LayoutName } from '../../catalog/layouts/layout.ts'
import { formatAddress } from '../../catalog/names.ts'
import { parseRecord } from '../../catalog/record.ts'
import type { HeldKeys } from './held-keys.ts'
import { isRefusal } from './outage-log.ts'
import type { KeyStore, StoredKey } from './ports.ts'

/** Values of a key by which one that comes late is known as ours. More: the oldest is forgotten, and taken for somebody else's. */
const WRITTEN_MAX = 16
/** Names looked at in a directory of ours: more than we write there. */
const INSIDE_MAX = 16

/** A registration that is not ours. */
export interface OtherOwner {
  readonly path: string
  readonly value: string
}

export class KeyOwner {
  readonly #store: KeyStore
  /** The layout that decides: were there several, two that begin at once could each find the other's in one of them, and both give way. */
  readonly #deciding: LayoutName | undefined
  readonly #written = new Map<string, readonly string[]>()
  /** The date of our first record; empty: there is none. */
  #since = ''
  /** The last renewal that was seen of a successor. */
  #renewal: StoredKey['renewal']

  constructor(store: KeyStore, layouts: readonly LayoutName[]) {
    this.#store = store
    this.#deciding = layouts.includes('registrator') ? 'registrator' : layouts[0]
  }

  /** Remembers a value that is about to be written. */
  note({ path, value }: PlacedKey): void {
    this.#since ||= sinceOf(value)
    const others = (this.#written.get(path) ?? []).filter((other) => other !== value)
    this.#written.set(path, [value, ...others].slice(0, WRITTEN_MAX))
  }

  /** Whether a key says whose the id is: the record where one stands apart, else what the first layout writes of the instance's own. */
  tells({ identifiesOwner: tells, layout }: PlacedKey): boolean {
    return tells === true && layout === this.#deciding
  }

  /** The other registration of which this tells; undefined: none. An empty value is nobody's, and one without a TTL no agent's. */
  anotherAt(key: PlacedKey, { value, directory, permanent }: StoredKey): OtherOwner | undefined {
    if (!this.tells(key) || isByHand(key, permanent)) return undefined
    if (!directory && (value === '' || this.#isWritten(key.path, value))) return undefined
    if (isCrash(value)) return undefined
    const since = sinceOf(value)
    return since !== '' && since < this.#since ? undefined : { path: key.path, value }
  }

  /** Looks for another registration at these keys. @throws ClientError; the signal's reason. */
  async findAnother(keys: Iterable<PlacedKey>, signal: AbortSignal): Promise<OtherOwner | undefined> {
    for (const key of keys) {
      if (!this.tells(key)) continue
      try {
        const found = await this.#store.read(key.path, signal)
        const another = found === undefined ? undefined : this.anotherAt(key, found)
        if (another !== undefined) return another
      } catch (error) {
        // Who may write and not read cannot tell, and goes on as if nobody had come.
        if (!isRefusal(error)) throw error
      }
    }
    return undefined
  }

  /** Before the first write: finds a registration of another address. Of two that start at once, only one can create the record. @throws as `findAnother`. */
  async claim(
    keys: readonly PlacedKey[],
    ttl: number,
    held: HeldKeys,
    signal: AbortSignal,
  ): Promise<OtherOwner | undefined> {
    const key = keys.find((each) => this.tells(each))
    if (key === undefined) return undefined
    const { path, value, layout } = key
    try {
      if (layout === 'registrator') {
        this.note(key)
        held.expect(key)
        if (await this.#store.claim(path, value, ttl, signal)) return undefined
      }
      const found = { path, value: (await this.#store.read(path, signal))?.value ?? '' }
      return isElsewhere(found, keys) ? found : undefined
    } catch (error) {
      if (!isRefusal(error)) throw error
      return undefined
    }
  }

  /** Whether no living registration stands at those of the keys that tell. @throws ClientError; the signal's reason. */
  async isFree(keys: readonly PlacedKey[], signal: AbortSignal): Promise<boolean> {
    for (const key of keys) {
      const found = this.tells(key) ? await this.#store.read(key.path, signal) : undefined
      if (found !== undefined && !isByHand(key, found.permanent) && this.#isRenewed(found)) return false
    }
    return true
  }

  /**
   * Whether a directory has a value of ours in it; undefined: it has none that would tell.
   * @param inside where that value stands. @throws ClientError; the signal's reason.
   */
  async isWithin(directory: string, inside: PlacedKey | undefined, signal: AbortSignal): Promise<boolean | undefined> {
    const value = (await this.#store.list(directory, INSIDE_MAX, signal)).get(inside?.path ?? '')
    if (value === undefined || inside === undefined) return undefined
    return value === inside.value || this.#isWritten(inside.path, value)
  }

  /** Agents renew three times in a TTL. It is measured on the cluster's clock, which stands still while nobody can renew. */
  #isRenewed({ value, renewal }: StoredKey): boolean {
    if (isCrash(value)) return false
    if (renewal === undefined) return true
    if (this.#renewal?.index !== renewal.index) this.#renewal = renewal
    const ttl = parseRecord('', '', value)?.ttl || this.#renewal.ttl
    return this.#renewal.ttl - renewal.ttl <= Math.max(1, ttl / 2)
  }

  #isWritten(path: string, value: string): boolean {
    return this.#written.get(path)?.includes(value) === true
  }
}

/** Whether the other registration is of another address than these keys. */
export function isElsewhere({ path, value }: OtherOwner, keys: readonly PlacedKey[]): boolean {
  const addressIn = (text = ''): string => {
    const record = parseRecord('', '', text)
    return record === undefined ? text : formatAddress(record)
  }
  return value !== '' && !isCrash(value) && addressIn(value) !== addressIn(keys.find((key) => key.path === path)?.value)
}

function isCrash(value: string): boolean {
  return isCrashed(parseRecord('', '', value))
}

/** What stands inside a directory of an agent lives with that, without a TTL of its own. */
function isByHand({ kind }: PlacedKey, permanent: boolean): boolean {
  return permanent && kind === 'own'
}

function sinceOf(value: string): string {
  return parseRecord('', '', value)?.since ?? ''
}
