/** Tracks whether a client's servers support event streams. That can change, since they may be upgraded while it runs. */

/** After a server has turned out not to support streams, the client tries them again after this time. */
const RETRY_MS = 60_000

export class StreamSupport {
  readonly #isEnabled: boolean
  #unsupportedAtMs: number | undefined
  #isAvailable = false

  constructor(isEnabled: boolean) {
    this.#isEnabled = isEnabled
  }

  /** Whether the last attempt to open a stream succeeded. */
  get isAvailable(): boolean {
    return this.#isAvailable
  }

  get isWorthTrying(): boolean {
    return (
      this.#isEnabled && (this.#unsupportedAtMs === undefined || performance.now() - this.#unsupportedAtMs > RETRY_MS)
    )
  }

  recordAttempt(isAvailable: boolean): void {
    this.#isAvailable = isAvailable
    this.#unsupportedAtMs = isAvailable ? undefined : performance.now()
  }

  /** Allows another attempt at once. After a broken connection, another server or a newer release may respond. */
  allowRetry(): void {
    this.#unsupportedAtMs = undefined
  }
}
