/** An outage of the store in the log of an agent: each reason once, with what follows for the application, and its end. */
import type { AgentLog } from './log.ts'

/** Reasons of one outage that are named. */
const REASONS_MAX = 32

export class Outage {
  readonly #log: AgentLog
  readonly #message: string
  readonly #field: string
  readonly #reasons = new Set<string>()

  /** @param field Under which the log has the reason. */
  constructor(log: AgentLog, message: string, field = 'reason') {
    this.#log = log
    this.#message = message
    this.#field = field
  }

  failed(reason: string, message = this.#message): void {
    if (this.#reasons.has(reason) || this.#reasons.size >= REASONS_MAX) return
    this.#reasons.add(reason)
    this.#log.warn({ [this.#field]: reason }, message)
  }

  end(): void {
    if (this.#reasons.size > 0) this.#log.info({}, 'the store answers again')
    this.#reasons.clear()
  }
}
