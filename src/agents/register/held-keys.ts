/**
 * The keys that one registration has written, or may have.
 *
 * Owns: what is believed to stand under each, and writing and removing one by its kind. Leaves to others: which, and when (registration).
 */
import type { PlacedKey } from '../../catalog/layouts/keys.ts'
import type { KeyStore } from './ports.ts'

/** Values that a key may have while answers to writes are missing. More: the oldest is forgotten, and left to its TTL. */
const CANDIDATES_MAX = 4

export interface Held {
  readonly key: PlacedKey
  /** Whether it surely stands there with the key's value. */
  readonly sure: boolean
  /** The values that it may have. */
  readonly values: readonly string[]
}

/** By path, in the order in which they were written. */
export class HeldKeys extends Map<string, Held> {
  readonly #store: KeyStore

  constructor(store: KeyStore) {
    super()
    this.#store = store
  }

  /** Those that stand there and have a TTL of their own. */
  alive(): readonly Held[] {
    return [...this.values()].filter(({ key, sure }) => sure && key.kind !== 'shared' && key.kind !== 'inside')
  }

  /** Whether a key has to be written. */
  lacks({ path, value }: PlacedKey): boolean {
    const held = this.get(path)
    return held?.sure !== true || held.key.value !== value
  }

  /** Call it before a write is sent: if the answer is lost, the value counts as perhaps there. */
  expect(key: PlacedKey): void {
    const others = this.get(key.path)?.values.filter((other) => other !== key.value) ?? []
    this.set(key.path, { key, sure: false, values: [key.value, ...others].slice(0, CANDIDATES_MAX) })
  }

  /** @param ttl whole seconds. @throws ClientError; the signal's reason. */
  async write(key: PlacedKey, ttl: number, signal: AbortSignal): Promise<void> {
    const { path, value, kind } = key
    this.expect(key)
    if (kind === 'shared') await this.#store.add(path, value, signal)
    else if (kind === 'directory') await this.#store.makeDirectory(path, ttl, signal)
    else await this.#store.write(path, value, kind === 'inside' ? undefined : ttl, signal)
    this.set(path, { key, sure: true, values: [value] })
  }

  /** @param isWithin Whether a directory has a value of ours in it; undefined: none that would tell. @throws As `write`. */
  async remove(
    { key, values }: Held,
    isWithin: () => Promise<boolean | undefined>,
    signal: AbortSignal,
  ): Promise<void> {
    if (key.kind === 'own') {
      // Only with a value of ours: a successor under the same id may stand there already.
      for (const value of values) if ((await this.#store.removeIf(key.path, value, signal)) !== 'other') break
    } else if (key.kind === 'directory') {
      // One that has nothing in it yet is what we made.
      if ((await isWithin()) !== false) await this.#store.removeDirectory(key.path, signal)
    }
    this.delete(key.path)
  }
}
