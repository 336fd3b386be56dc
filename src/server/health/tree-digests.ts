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

const WORK_MS = 1
const PAUSE_PER_WORK = 4

export interface OwnDigest {
  readonly digest: string
  readonly landmarks: ChecksumSamples
}

export class TreeDigests {
  readonly #store: Pick<StateMachine, 'atIndex' | 'digestSteps'>
  #current = new AbortController()
  #workedMs = 0

  constructor(store: Pick<StateMachine, 'atIndex' | 'digestSteps'>) {
    this.#store = store
  }

  /** The total time for which hashing has blocked the event loop. */
  get workedMs(): number {
    return this.#workedMs
  }

  /**
   * Waits at most `waitMsMax` for the index.
   *
   * @throws the reason of `signal`, or an AbortError if a newer request arrives.
   */
  async at(index: number, waitMsMax: number, signal: AbortSignal): Promise<OwnDigest | DigestUnavailable> {
    this.#current.abort()
    this.#current = new AbortController()
    const combinedSignal = AbortSignal.any([signal, this.#current.signal])
    combinedSignal.throwIfAborted()
    const landmarks = new ChecksumSamples()
    const steps = await this.#stepsAt(index, landmarks, waitMsMax, combinedSignal)
    return typeof steps === 'string' ? steps : { digest: await this.#runSteps(steps, combinedSignal), landmarks }
  }

  /** Cancels the digest in progress. */
  cancel(): void {
    this.#current.abort()
  }

  #stepsAt(
    index: number,
    landmarks: ChecksumSamples,
    waitMsMax: number,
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
      }, waitMsMax)
      signal.addEventListener('abort', abort)
      const unsubscribe = this.#store.atIndex(index, (isExact) => {
        finish()
        resolve(isExact ? this.#timed(() => this.#store.digestSteps(landmarks)) : 'passed')
      })
    })
  }

  async #runSteps(steps: Generator<void, string, void>, signal: AbortSignal): Promise<string> {
    for (;;) {
      const beforeMs = this.#workedMs
      const next = this.#timed(() => {
        const endMs = performance.now() + WORK_MS
        let step = steps.next()
        while (step.done !== true && performance.now() < endMs) step = steps.next()
        return step
      })
      if (next.done === true) return next.value
      await sleep((this.#workedMs - beforeMs) * PAUSE_PER_WORK, undefined, { signal })
    }
  }

  #timed<T>(work: () => T): T {
    const startMs = performance.now()
    const result = work()
    this.#workedMs += performance.now() - startMs
    return result
  }
}
