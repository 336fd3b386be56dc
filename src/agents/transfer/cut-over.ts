/**
 * Decides when an import that follows its source ends.
 */

/**
 * - `follow`: continue until another mode is requested.
 * - `quiet`: end once nothing has changed at the source for a while.
 * - `now`: apply the changes made so far, and end.
 */
export type CutOverMode = 'follow' | 'quiet' | 'now'

/** The current mode. It may advance while the import runs, but never goes back. */
export class CutOver {
  #mode: CutOverMode

  constructor(mode: CutOverMode) {
    this.#mode = mode
  }

  get mode(): CutOverMode {
    return this.#mode
  }

  /** Requests the end of the import. `quiet` does not override `now`. */
  request(mode: 'quiet' | 'now'): void {
    if (this.#mode !== 'now') this.#mode = mode
  }
}
