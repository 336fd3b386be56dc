/**
 * Tracks the keys that one registration has written or may have written, with their possible values.
 *
 * It also writes and removes single keys according to their kind. `registration.ts` decides which keys, and when.
 */
import type { RegistrationKey } from '../../catalog/layouts/keys.ts'
import type { KeyStore } from './ports.ts'

/** The most possible values remembered for a key after unacknowledged writes. An older value is left to expire by its TTL. */
const CANDIDATES_MAX = 4

export interface WrittenKey {
  readonly key: RegistrationKey
  /** Whether the store is known to have `key.value`. */
  readonly confirmed: boolean
  /** The values that the key may have in the store. */
  readonly possibleValues: readonly string[]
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
      ({ key, confirmed }) => confirmed && key.kind !== 'permanent' && key.kind !== 'inDirectory',
    )
  }

  /** Whether a key has to be written. */
  needsWrite({ path, value }: RegistrationKey): boolean {
    const written = this.get(path)
    return written?.confirmed !== true || written.key.value !== value
  }

  /** Call this before sending a write. If the response is lost, the value counts as possibly written. */
  markPending(key: RegistrationKey): void {
    const others = this.get(key.path)?.possibleValues.filter((other) => other !== key.value) ?? []
    this.set(key.path, { key, confirmed: false, possibleValues: [key.value, ...others].slice(0, CANDIDATES_MAX) })
  }

  /** @param ttl whole seconds. @throws ClientError; the signal's reason. */
  async write(key: RegistrationKey, ttl: number, signal: AbortSignal): Promise<void> {
    const { path, value, kind } = key
    this.markPending(key)
    if (kind === 'permanent') await this.#store.add(path, value, signal)
    else if (kind === 'directory') await this.#store.makeDirectory(path, ttl, signal)
    else await this.#store.write(path, value, kind === 'inDirectory' ? undefined : ttl, signal)
    this.set(path, { key, confirmed: true, possibleValues: [value] })
  }

  /**
   * Removes a key from the store, if it is still ours.
   * @param containsOurValue Whether a directory holds our value. Undefined if it holds no value that identifies an owner.
   * @throws As `write`.
   */
  async remove(
    { key, possibleValues }: WrittenKey,
    containsOurValue: () => Promise<boolean | undefined>,
    signal: AbortSignal,
  ): Promise<void> {
    if (key.kind === 'instance') {
      // Delete only if the value is ours, because a later registration with the same id may have replaced it.
      for (const value of possibleValues)
        if ((await this.#store.removeIfValue(key.path, value, signal)) !== 'other') break
    } else if (key.kind === 'directory') {
      // A directory that is still empty is one that we created.
      if ((await containsOurValue()) !== false) await this.#store.removeDirectory(key.path, signal)
    }
    this.delete(key.path)
  }
}
