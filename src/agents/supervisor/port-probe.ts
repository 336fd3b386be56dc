/**
 * The default check of `muster run`: an open port is enough, except that a program that has answered HTTP must answer again after a change.
 * Servers such as gunicorn open their port before they load the application, and keep it open if that hangs.
 *
 * All other probes only connect, so that access logs stay short, and programs with another protocol get few requests that they cannot read.
 */
import { formatAddress, type HostPort } from '../../catalog/names.ts'
import { pause } from '../../platform/backoff.ts'
import { publicReason } from '../../platform/public-reason.ts'
import { checkHttp } from '../register/checks/http-check.ts'
import { type CheckTarget, probe } from '../register/checks/kinds.ts'
import type { CheckResult } from '../register/checks/result.ts'

/** The pause before each request that tests a process for HTTP. The later requests are for an application that loads slowly. */
const LEARNING_PAUSES_MS = [0, 5_000, 20_000, 60_000] as const
const ANY_STATUS = [[100, 999]] as const

export class PortProbe {
  readonly #timeoutMs: number
  readonly #pausesMs: readonly number[]
  /** Never reset, because a process that hangs looks like one with another protocol. */
  #speaksHttp = false
  /** Outlasts a failed trial. Otherwise the hung process would then be listed, and count as serving. */
  #isAnswerDue = false
  #learning: AbortController | undefined

  /** @param timeoutMs For one request in the background. */
  constructor(timeoutMs: number, pausesMs: readonly number[] = LEARNING_PAUSES_MS) {
    // `AbortSignal.timeout` throws for a fraction.
    this.#timeoutMs = Math.ceil(timeoutMs)
    this.#pausesMs = pausesMs
  }

  /** Call this for a new process, and when a trial needs evidence. Probes then fail until the program has answered, if it ever has. */
  requireAnswer(): void {
    this.#isAnswerDue = this.#speaksHttp
  }

  /** Call this when the checks of a process end. An open request could delay its exit. */
  stopLearning(): void {
    this.#learning?.abort()
    this.#learning = undefined
  }

  /** Probes once. Never rejects. */
  readonly probe = async (target: CheckTarget, signal: AbortSignal): Promise<CheckResult> => {
    const result = await probe(target, signal)
    if (target.kind !== 'tcp' || result.status === 'critical') return result
    if (!this.#speaksHttp && this.#learning === undefined && !signal.aborted) void this.#learn(target)
    if (!this.#isAnswerDue) return result
    // The change may have turned TLS on.
    if (!(await answers('http', target, signal)) && !(await answers('https', target, signal)))
      return {
        status: 'critical',
        reason: publicReason`the port is open, but no longer answers HTTP; if that is intended, give --check tcp`,
      }
    this.#isAnswerDue = false
    return result
  }

  async #learn(address: HostPort): Promise<void> {
    this.#learning = new AbortController()
    const { signal } = this.#learning
    for (const ms of this.#pausesMs) {
      await pause(ms, signal)
      if (signal.aborted) return
      if (!(await answers('http', address, AbortSignal.any([signal, AbortSignal.timeout(this.#timeoutMs)])))) continue
      this.#speaksHttp = true
      return
    }
  }
}

/** HEAD has no side effects, and no body to wait for. The certificate does not matter, since nothing secret is sent. */
async function answers(scheme: 'http' | 'https', address: HostPort, signal: AbortSignal): Promise<boolean> {
  const url = `${scheme}://${formatAddress(address)}/`
  const target = { kind: 'http', url, method: 'HEAD', statuses: ANY_STATUS, skipVerify: true } as const
  return !signal.aborted && (await checkHttp(target, signal)).status === 'passing'
}
