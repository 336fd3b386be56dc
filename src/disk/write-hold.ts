/**
 * Blocks the writes of a member whose files have been deleted.
 *
 * A write that succeeded would be acknowledged and then lost. A write that failed would end the process, whose memory may hold the last
 * copy. To the cluster, a hold looks like a hung disk. `server/health/data-directory-monitor.ts` ends the hold.
 */
import { StoreError } from '../store/errors.ts'

export class WriteHold {
  #isEnabled = false
  #hold: PromiseWithResolvers<void> | undefined

  /** Whether holds are enabled, which requires a watcher that will end them. */
  get isEnabled(): boolean {
    return this.#isEnabled
  }

  /** Resolves when the hold ends. Undefined while writes may proceed. */
  get released(): Promise<void> | undefined {
    return this.#hold?.promise
  }

  enable(): void {
    this.#isEnabled = true
  }

  /** Starts blocking writes. @returns false if holds are not enabled. */
  begin(): boolean {
    if (this.#isEnabled) this.#hold ??= Promise.withResolvers()
    return this.#isEnabled
  }

  end(): void {
    this.#hold?.resolve()
    this.#hold = undefined
  }

  /** Called when the member stops. Writes that are being held fail from now on. */
  abort(): void {
    this.#isEnabled = false
    this.#hold?.promise.catch(() => {})
    this.#hold?.reject(new StoreError('MUSTER_DISK_FAILED', 'cannot save the data: the data directory is gone'))
  }
}
