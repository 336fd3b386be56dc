/** Whether requests may still arrive: listed, then unlisting until the store confirms, then lingering until readers have noticed. */
import { type LifecycleSettings, NEVER, type Output, type Presence } from './types.ts'

export class Traffic {
  phase: 'none' | 'listed' | 'unlisting' | 'lingering' = 'none'
  dueMs = NEVER
  readonly #settings: LifecycleSettings
  /** Counts the listings, so that a late confirmation is not taken for that of a later one. */
  #id = 0
  #shown = ''

  constructor(settings: LifecycleSettings) {
    this.#settings = settings
  }

  /** @returns what to tell the store, if this is news. */
  show(presence: Presence, nowMs: number): readonly Output[] {
    const text = JSON.stringify(presence)
    if (text === this.#shown) return []
    this.#shown = text
    if (presence.kind === 'list') {
      this.#id += 1
      this.#enter('listed', NEVER)
    } else if (this.phase === 'listed') this.#enter('unlisting', nowMs + this.#settings.unlistMs)
    return [{ ...presence, id: this.#id }]
  }

  confirm(id: number, nowMs: number): void {
    if (this.phase === 'unlisting' && id === this.#id) this.#enter('lingering', nowMs + this.#settings.lingerMs)
  }

  advance(nowMs: number): void {
    // The store may have removed the address and lost only its answer, so readers still get their time.
    if (this.phase === 'unlisting' && nowMs >= this.dueMs) this.confirm(this.#id, nowMs)
    if (this.phase === 'lingering' && nowMs >= this.dueMs) this.#enter('none', NEVER)
  }

  #enter(phase: Traffic['phase'], dueMs: number): void {
    this.phase = phase
    this.dueMs = dueMs
  }
}
