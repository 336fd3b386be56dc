/** Logs an outage of the store: each distinct reason once, with its effect on the application, and then the recovery. */
import type { AgentLog } from './log.ts'

/** The most distinct reasons that are logged for one outage. */
const REASONS_MAX = 32

/** How long a failover may take. The loss of one member, even of the leader, is over sooner and is no outage of the store. */
export const FAILOVER_MS = 2_000

/** Holds back the report of a failure until it has outlasted a failover. */
export class FailoverGrace implements Disposable {
  #timer: NodeJS.Timeout | undefined
  #latestReport: (() => void) | undefined
  #isOutage = false

  /** Whether there was a failure since the last `end`. */
  get isFailing(): boolean {
    return this.#timer !== undefined
  }

  /** Calls `report` at once during an outage. Before that, only the latest is called, when the grace period ends. */
  fail(report: () => void): void {
    if (this.#isOutage) return report()
    this.#latestReport = report
    this.#timer ??= setTimeout(() => {
      this.#isOutage = true
      this.#latestReport?.()
    }, FAILOVER_MS).unref()
  }

  /** Ends the failure. @returns whether it was reported. */
  end(): boolean {
    const wasOutage = this.#isOutage
    clearTimeout(this.#timer)
    this.#timer = undefined
    this.#isOutage = false
    return wasOutage
  }

  [Symbol.dispose](): void {
    this.end()
  }
}

export class OutageLogger {
  readonly #log: AgentLog
  readonly #message: string
  readonly #field: string
  readonly #reasons = new Set<string>()

  /** @param field The name of the log field that holds the reason. */
  constructor(log: AgentLog, message: string, field = 'reason') {
    this.#log = log
    this.#message = message
    this.#field = field
  }

  logFailure(reason: string, message = this.#message): void {
    if (this.#reasons.has(reason) || this.#reasons.size >= REASONS_MAX) return
    this.#reasons.add(reason)
    this.#log.warn({ [this.#field]: reason }, message)
  }

  logRecovery(): void {
    if (this.#reasons.size > 0) this.#log.info({}, 'the store answers again')
    this.#reasons.clear()
  }
}
