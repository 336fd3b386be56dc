/**
 * Tracks whether requests may still reach a program. It is `listed` in service discovery, then `unlisting` until the store confirms the
 * removal, then `lingering` until clients have noticed.
 */
import { type LifecycleOutput, type LifecycleSettings, type ListingState, NEVER } from './types.ts'

export class TrafficState {
  phase: 'none' | 'listed' | 'unlisting' | 'lingering' = 'none'
  dueMs = NEVER
  readonly #settings: LifecycleSettings
  /** Incremented each time the program is listed, so that a late confirmation is not mistaken for that of a later removal. */
  #id = 0
  #published = ''

  constructor(settings: LifecycleSettings) {
    this.#settings = settings
  }

  /** @returns the update to send to the store, or nothing if the state is unchanged. */
  publish(listing: ListingState, nowMs: number): readonly LifecycleOutput[] {
    const text = JSON.stringify(listing)
    if (text === this.#published) return []
    this.#published = text
    if (listing.kind === 'list') {
      this.#id += 1
      this.#enter('listed', NEVER)
    } else if (this.phase === 'listed') this.#enter('unlisting', nowMs + this.#settings.unlistTimeoutMs)
    return [{ ...listing, id: this.#id }]
  }

  confirmUnlisted(id: number, nowMs: number): void {
    if (this.phase === 'unlisting' && id === this.#id) this.#enter('lingering', nowMs + this.#settings.lingerMs)
  }

  advance(nowMs: number): void {
    // The store may have removed the address and only its response was lost, so clients still get time to notice.
    if (this.phase === 'unlisting' && nowMs >= this.dueMs) this.confirmUnlisted(this.#id, nowMs)
    if (this.phase === 'lingering' && nowMs >= this.dueMs) this.#enter('none', NEVER)
  }

  #enter(phase: TrafficState['phase'], dueMs: number): void {
    this.phase = phase
    this.dueMs = dueMs
  }
}
