/**
 * Tracks the keys that one registration has written or may have written, with their possible values.
 *
 * It also writes and removes single keys according to their kind. `registration.ts` decides which keys, and when.
 */
import type { PlacedKey } from '../../catalog/layouts/keys.ts'
import type { KeyStore } from './ports.ts'

/** The most possible values remembered for a key after unacknowledged writes. An older value is left to expire by its TTL. */
const CANDIDATES_MAX = 4

export interface WrittenKey {
  readonly key: PlacedKey
  /** Whether the store is known to have `key.value`. */
  readonly confirmed: boolean
  /** The values that the key may have in the store. */
  readonly values: readonly string[]
}

/** The keys by path, in the order in which they were written. */
export class WrittenKeys extends Map<string, WrittenKey> {
  readonly #store: KeyStore

  constructor(store: KeyStore) {
    super()
    this.#store = store
  }

  /** The confirmed keys that have a TTL of their own. */
  renewable(): readonly WrittenKey[] {
    return [...this.values()].filter(
      ({ key, confirmed }) => confirmed && key.kind !== 'shared' && key.kind !== 'inside',
    )
  }

  /** Whether a key has to be written. */
  needsWrite({ path, value }: PlacedKey): boolean {
    const written = this.get(path)
    return written?.confirmed !== true || written.key.value !== value
  }

  /** Call this before sending a write. If the response is lost, the value counts as possibly written. */
  markPending(key: PlacedKey): void {
    const others = this.get(key.path)?.values.filter((other) => other !== key.value) ?? []
    this.set(key.path, { key, confirmed: false, values: [key.value, ...others].slice(0, CANDIDATES_MAX) })
  }

  /** @param ttl whole seconds. @throws ClientError; the signal's reason. */
  async write(key: PlacedKey, ttl: number, signal: AbortSignal): Promise<void> {
    const { path, value, kind } = key
    this.markPending(key)
    if (kind === 'shared') await this.#store.add(path, value, signal)
    else if (kind === 'directory') await this.#store.makeDirectory(path, ttl, signal)
    else await this.#store.write(path, value, kind === 'inside' ? undefined : ttl, signal)
    this.set(path, { key, confirmed: true, values: [value] })
  }

  /**
   * Removes a key from the store, if it is still ours.
   * @param containsOurValue Whether a directory holds our value. Undefined if it holds no value that identifies an owner.
   * @throws As `write`.
   */
  async remove(
    { key, values }: WrittenKey,
    containsOurValue: () => Promise<boolean | undefined>,
    signal: AbortSignal,
  ): Promise<void> {
    if (key.kind === 'own') {
      // Delete only if the value is ours, because a successor with the same id may have replaced it.
      for (const value of values) if ((await this.#store.removeIf(key.path, value, signal)) !== 'other') break
    } else if (key.kind === 'directory') {
      // A directory that is still empty is one that we created.
      if ((await containsOurValue()) !== false) await this.#store.removeDirectory(key.path, signal)
    }
    this.delete(key.path)
  }
}
