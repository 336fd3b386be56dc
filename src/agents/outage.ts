/** Logs an outage of the store: each distinct reason once, with its effect on the application, and then the recovery. */
import type { AgentLog } from './log.ts'

/** The most distinct reasons that are logged for one outage. */
const REASONS_MAX = 32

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
