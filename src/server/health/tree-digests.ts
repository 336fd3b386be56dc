/**
 * Computes the digest of this member's tree at a given log index, while the member keeps serving.
 *
 * It hashes for a millisecond and then pauses for four times as long. A new request cancels the previous one, whose sender has timed out or
 * is no longer the leader.
 */
import { setTimeout as sleep } from 'node:timers/promises'
import type { DigestUnavailable } from '../../peer/comparison.ts'
import { ChecksumSamples } from '../../store/checksums/checksum-samples.ts'
import type { StateMachine } from '../../store/state-machine.ts'

const TIME_SLICE_MS = 1
const PAUSE_FACTOR = 4

export interface OwnDigest {
  readonly digest: string
  readonly checksumSamples: ChecksumSamples
}

export class TreeDigests {
  readonly #store: Pick<StateMachine, 'waitForIndex' | 'digestSteps'>
  #currentRequest = new AbortController()
  #busyMs = 0

  constructor(store: Pick<StateMachine, 'waitForIndex' | 'digestSteps'>) {
    this.#store = store
  }

  /** The total time for which hashing has blocked the event loop. */
  get busyMs(): number {
    return this.#busyMs
  }

  /**
   * Waits at most `timeoutMs` for the index. Returns `behind` if it is not applied by then, and `passed` if the member is already beyond
   * it.
   *
   * @throws the reason of `signal`, or an AbortError if a newer request arrives.
   */
  async digestAt(index: number, timeoutMs: number, signal: AbortSignal): Promise<OwnDigest | DigestUnavailable> {
    this.#currentRequest.abort()
    this.#currentRequest = new AbortController()
    const combinedSignal = AbortSignal.any([signal, this.#currentRequest.signal])
    combinedSignal.throwIfAborted()
    const checksumSamples = new ChecksumSamples()
    const digestSteps = await this.#stepsAt(index, checksumSamples, timeoutMs, combinedSignal)
    return typeof digestSteps === 'string'
      ? digestSteps
      : { digest: await this.#runSteps(digestSteps, combinedSignal), checksumSamples }
  }

  /** Cancels the digest in progress. */
  cancel(): void {
    this.#currentRequest.abort()
  }

  #stepsAt(
    index: number,
    checksumSamples: ChecksumSamples,
    timeoutMs: number,
    signal: AbortSignal,
  ): Promise<Generator<void, string, void> | DigestUnavailable> {
    return new Promise((resolve, reject) => {
      const finish = (): void => {
        clearTimeout(timer)
        signal.removeEventListener('abort', abort)
      }
      const abort = (): void => {
        finish()
        unsubscribe()
        reject(signal.reason)
      }
      const timer = setTimeout(() => {
        finish()
        unsubscribe()
        resolve('behind')
      }, timeoutMs)
      signal.addEventListener('abort', abort)
      const unsubscribe = this.#store.waitForIndex(index, (isExact) => {
        finish()
        resolve(isExact ? this.#timed(() => this.#store.digestSteps(checksumSamples)) : 'passed')
      })
    })
  }

  async #runSteps(digestSteps: Generator<void, string, void>, signal: AbortSignal): Promise<string> {
    for (;;) {
      const beforeMs = this.#busyMs
      const next = this.#timed(() => {
        const endMs = performance.now() + TIME_SLICE_MS
        let step = digestSteps.next()
        while (step.done !== true && performance.now() < endMs) step = digestSteps.next()
        return step
      })
      if (next.done === true) return next.value
      await sleep((this.#busyMs - beforeMs) * PAUSE_FACTOR, undefined, { signal })
    }
  }

  #timed<T>(work: () => T): T {
    const startMs = performance.now()
    const result = work()
    this.#busyMs += performance.now() - startMs
    return result
  }
}
