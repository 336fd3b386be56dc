/**
 * Holds up the writes of a member whose files are gone.
 *
 * Owns: the wait. A write that went on would be acknowledged and lost. One that failed would end the process, whose memory may have the last
 * copy. To the cluster a hold looks like a disk that hangs. Leaves to others: ending it (`server/health/directory-watch.ts`).
 */
import { StoreError } from '../store/errors.ts'

export class WriteHold {
  #isAllowed = false
  #hold: PromiseWithResolvers<void> | undefined

  /** Whether somebody is there who will end a hold. */
  get isAllowed(): boolean {
    return this.#isAllowed
  }

  /** Undefined while writes may go on. */
  get waiting(): Promise<void> | undefined {
    return this.#hold?.promise
  }

  allow(): void {
    this.#isAllowed = true
  }

  /** @returns false if it is not allowed. */
  begin(): boolean {
    if (this.#isAllowed) this.#hold ??= Promise.withResolvers()
    return this.#isAllowed
  }

  end(): void {
    this.#hold?.resolve()
    this.#hold = undefined
  }

  /** The member stops. If writes are being held, they fail from now on. */
  giveUp(): void {
    this.#isAllowed = false
    this.#hold?.promise.catch(() => {})
    this.#hold?.reject(new StoreError('MUSTER_DISK_FAILED', 'cannot save the data: the data directory is gone'))
  }
}
