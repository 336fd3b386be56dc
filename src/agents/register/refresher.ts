/**
 * Looks at the keys of one instance alone: a refresh or a read for each, which every store of the v2 API has.
 *
 * Owns: what follows from what it finds at the keys. Leaves to others: when it is due, and writing again (registration).
 */

import type { PlacedKey } from '../../catalog/layouts/keys.ts'
import type { AgentLog } from '../log.ts'
import type { Held, HeldKeys } from './held-keys.ts'
import type { KeyOwner, OtherOwner } from './key-owner.ts'
import { isRefusal } from './outage-log.ts'
import type { KeyStore, RefreshedKey } from './ports.ts'
import { isLeftBehind } from './previous-registration.ts'

export class Refresher {
  readonly #store: KeyStore
  readonly #held: HeldKeys
  readonly #keyOwner: KeyOwner
  readonly #log: AgentLog
  /** etcd before 2.3 takes a refresh for a write of an empty value. */
  #refreshes = true

  constructor(store: KeyStore, held: HeldKeys, keyOwner: KeyOwner, log: AgentLog) {
    this.#store = store
    this.#held = held
    this.#keyOwner = keyOwner
    this.#log = log
  }

  /** @returns the later registration that it has found under the id. @throws ClientError; the signal's reason. */
  async refresh(ttl: number, signal: AbortSignal): Promise<OtherOwner | undefined> {
    const alive = this.#held.alive()
    // Side by side: a refresh changes nothing that another could overtake, and on a busy machine each takes its time.
    const beats = await Promise.allSettled(
      alive.map(async ({ key }) => ({ key, found: await this.#refreshOne(key, ttl, signal) })),
    )
    const answered = beats.flatMap((beat) => (beat.status === 'fulfilled' ? [beat.value] : []))
    for (const { key, found } of answered) {
      const another = found === undefined ? undefined : this.#keyOwner.anotherAt(key, found)
      if (another !== undefined) return another
    }
    for (const { key, found } of answered) this.#note(key, found)
    beats.forEach((beat, at) => {
      if (beat.status === 'fulfilled') return
      // A key that is refused must not end the others: it is written again, which tells.
      if (!isRefusal(beat.reason)) throw beat.reason
      const held = alive[at] as Held
      this.#held.set(held.key.path, { ...held, sure: false })
    })
    return undefined
  }

  /**
   * Reads a key that the instance may have, and notes where the store differs. Returns and throws as `refresh`.
   * @param wanted What should stand there. @param isWithin See `HeldKeys.remove`.
   */
  async compare(
    key: PlacedKey,
    wanted: PlacedKey | undefined,
    isWithin: () => Promise<boolean | undefined>,
    signal: AbortSignal,
  ): Promise<OtherOwner | undefined> {
    const { path, kind } = key
    const held = this.#held.get(path)
    // What is not sure is written without being asked for.
    if (wanted !== undefined && held?.sure !== true) return undefined
    const found = await this.#store.read(path, signal)
    if (wanted === undefined) {
      // An address that should not be there: a write of ours that came late, or one of an earlier agent.
      const isLate =
        kind === 'directory'
          ? found?.directory === true && (await isWithin()) === true
          : kind === 'own' && found?.directory === false && isLeftBehind(key, found)
      if (isLate) this.#held.set(path, { key, sure: false, values: [found?.value ?? ''] })
    } else if (found === undefined || (found.value !== wanted.value && (kind === 'own' || kind === 'inside'))) {
      const another = found === undefined ? undefined : this.#keyOwner.anotherAt(wanted, found)
      if (another !== undefined) return another
      this.#log.warn({ path }, 'the store differs: writing again')
      this.#held.set(path, { key: wanted, sure: false, values: held?.values ?? [] })
    }
    return undefined
  }

  async #refreshOne({ path, kind }: PlacedKey, ttl: number, signal: AbortSignal): Promise<RefreshedKey | undefined> {
    if (this.#refreshes || kind !== 'own') return this.#store.refresh(path, ttl, signal)
    return { value: '', directory: false, permanent: false, isEmptied: true }
  }

  #note(key: PlacedKey, found: RefreshedKey | undefined): void {
    const { path, kind, value } = key
    if (found === undefined) {
      this.#log.warn({ path }, 'the registration was removed: registering again')
      // Nothing is sure any more: everything is written again, in order.
      for (const [each, held] of this.#held) this.#held.set(each, { ...held, sure: false })
      return
    }
    if (kind !== 'own' || (found.value === value && !found.directory)) return
    // By our heartbeat it has a TTL now, and would look like an agent's.
    if (found.permanent) this.#keyOwner.note({ ...key, value: found.value })
    if (found.isEmptied) this.#refreshes = false
    else this.#log.warn({ path, value: found.value }, 'somebody else has overwritten this registration')
    this.#held.set(path, { key, sure: false, values: [value] })
  }
}
