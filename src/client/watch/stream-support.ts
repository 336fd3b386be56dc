/** What a client knows of whether its servers have streams of events. They may be upgraded while it runs. */

/** After so long a server that had none is asked again. Milliseconds. */
const RETRY_MS = 60_000

export class StreamSupport {
  readonly #isWanted: boolean
  #refusedAtMs: number | undefined
  #works = false

  constructor(isWanted: boolean) {
    this.#isWanted = isWanted
  }

  /** The last attempt succeeded. */
  get works(): boolean {
    return this.#works
  }

  get isWorthTrying(): boolean {
    return this.#isWanted && (this.#refusedAtMs === undefined || performance.now() - this.#refusedAtMs > RETRY_MS)
  }

  tried(works: boolean): void {
    this.#works = works
    this.#refusedAtMs = works ? undefined : performance.now()
  }

  /** A connection broke, so another server or another release may answer next. */
  doubt(): void {
    this.#refusedAtMs = undefined
  }
}
