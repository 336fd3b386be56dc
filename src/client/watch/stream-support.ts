/** Tracks whether a client's servers support event streams. That can change, since they may be upgraded while it runs. */

/** After a server without streams, they are tried again after this time. */
const RETRY_MS = 60_000

export class StreamSupport {
  readonly #isWanted: boolean
  #refusedAtMs: number | undefined
  #works = false

  constructor(isWanted: boolean) {
    this.#isWanted = isWanted
  }

  /** Whether the last attempt to open a stream succeeded. */
  get works(): boolean {
    return this.#works
  }

  get isWorthTrying(): boolean {
    return this.#isWanted && (this.#refusedAtMs === undefined || performance.now() - this.#refusedAtMs > RETRY_MS)
  }

  recordAttempt(works: boolean): void {
    this.#works = works
    this.#refusedAtMs = works ? undefined : performance.now()
  }

  /** Allows another attempt at once. After a broken connection, another server or a newer release may respond. */
  allowRetry(): void {
    this.#refusedAtMs = undefined
  }
}
