/**
 * Digests of this member's tree at a given index of the log, made while it serves.
 *
 * Owns: the pace of the hashing: a millisecond of work, then a rest four times as long. One at a time: whoever asks last is served,
 * since who asked before has given up or leads no more.
 */
import { setTimeout as rest } from 'node:timers/promises'
import type { DigestUnavailable } from '../../peer/comparison.ts'
import { ChecksumSamples } from '../../store/checksums/checksum-samples.ts'
import type { StateMachine } from '../../store/state-machine.ts'

const WORK_MS = 1
const REST_PER_WORK = 4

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

  /** Time for which all of it held the loop so far, milliseconds. */
  get workedMs(): number {
    return this.#workedMs
  }

  /**
   * Waits at most `waitMsMax` for the index.
   *
   * @throws the reason of `signal`, or an AbortError when somebody else asks.
   */
  async at(index: number, waitMsMax: number, signal: AbortSignal): Promise<OwnDigest | DigestUnavailable> {
    this.#current.abort()
    this.#current = new AbortController()
    const given = AbortSignal.any([signal, this.#current.signal])
    given.throwIfAborted()
    const landmarks = new ChecksumSamples()
    const steps = await this.#stepsAt(index, landmarks, waitMsMax, given)
    return typeof steps === 'string' ? steps : { digest: await this.#finish(steps, given), landmarks }
  }

  /** Gives up what is being made. */
  end(): void {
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
        forget()
        reject(signal.reason)
      }
      const timer = setTimeout(() => {
        finish()
        forget()
        resolve('behind')
      }, waitMsMax)
      signal.addEventListener('abort', abort)
      const forget = this.#store.atIndex(index, (isExact) => {
        finish()
        resolve(isExact ? this.#working(() => this.#store.digestSteps(landmarks)) : 'passed')
      })
    })
  }

  async #finish(steps: Generator<void, string, void>, signal: AbortSignal): Promise<string> {
    for (;;) {
      const beforeMs = this.#workedMs
      const next = this.#working(() => {
        const endMs = performance.now() + WORK_MS
        let step = steps.next()
        while (step.done !== true && performance.now() < endMs) step = steps.next()
        return step
      })
      if (next.done === true) return next.value
      await rest((this.#workedMs - beforeMs) * REST_PER_WORK, undefined, { signal })
    }
  }

  #working<T>(work: () => T): T {
    const startMs = performance.now()
    const result = work()
    this.#workedMs += performance.now() - startMs
    return result
  }
}
