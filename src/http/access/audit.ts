/**
 * The audit log: rate-limited lines in the member's log that have the field `audit`.
 *
 * Failed logins have a separate limit, so that an unauthenticated client cannot crowd out administrators' actions. No secrets are logged:
 * tokens appear by id, and a failed login's user name only if that user exists, since people type passwords there by mistake.
 */

import type { AccessChangeJson } from '../../api.ts'
import type { Log } from '../../platform/logger.ts'
import type { Caller } from './caller.ts'

export const AUDIT_LIMITS = {
  windowMs: 10_000,
  /** The most lines per window. Further lines are counted and reported in one summary line. */
  actionsMax: 2000,
  failuresMax: 20,
  /** The longest string, and the longest list, in a line. */
  charsMax: 200,
  itemsMax: 20,
}

export interface FailedLogin {
  readonly address: string
  readonly reason: string
  readonly user?: string | undefined
  /** The token's id. */
  readonly token?: string | undefined
}

type AuditFields = Readonly<Record<string, string | number | readonly string[] | undefined>>

export class Audit {
  /** The total since startup. */
  failedLogins = 0
  readonly #log: Log
  #window: NodeJS.Timeout | undefined
  #actions = 0
  /** The failed logins already logged in this window. Repeats are not logged again. */
  readonly #failures = new Set<string>()
  #omittedFailures = 0

  constructor(log: Log, closing: AbortSignal) {
    this.#log = log
    closing.addEventListener('abort', () => this.#endWindow())
  }

  /** @param isConfirmed False if the cluster did not respond, so that the action may or may not have happened. */
  recordAction(caller: Caller, audit: string, fields: AuditFields = {}, isConfirmed = true): void {
    this.#beginWindow()
    this.#actions += 1
    if (this.#actions > AUDIT_LIMITS.actionsMax) return
    const actor = { by: caller.author, token: caller.token?.id, address: caller.address }
    const outcome = isConfirmed ? 'done' : 'unconfirmed'
    this.#log.info(truncateFields({ audit, ...actor, ...fields, outcome }), `audit: ${audit}`)
  }

  recordChanges(caller: Caller, recordChanges: readonly AccessChangeJson[], isConfirmed: boolean): void {
    for (const { kind, action, name, gains, losses } of recordChanges) {
      this.recordAction(caller, `${kind}.${action}`, { name, gains, losses }, isConfirmed)
    }
  }

  recordFailedLogin(login: FailedLogin): void {
    this.#beginWindow()
    this.failedLogins += 1
    const key = JSON.stringify(login)
    if (this.#failures.has(key) || this.#failures.size >= AUDIT_LIMITS.failuresMax) this.#omittedFailures += 1
    else {
      this.#failures.add(key)
      this.#log.info(truncateFields({ audit: 'login.failed', ...login }), 'audit: login.failed')
    }
  }

  #beginWindow(): void {
    this.#window ??= setTimeout(() => this.#endWindow(), AUDIT_LIMITS.windowMs).unref()
  }

  #endWindow(): void {
    const omitted = {
      actions: Math.max(0, this.#actions - AUDIT_LIMITS.actionsMax),
      failedLogins: this.#omittedFailures,
    }
    if (omitted.actions + omitted.failedLogins > 0) this.#log.info({ audit: 'omitted', ...omitted }, 'audit: omitted')
    clearTimeout(this.#window)
    this.#window = undefined
    this.#actions = 0
    this.#omittedFailures = 0
    this.#failures.clear()
  }
}

function truncateFields(fields: AuditFields): object {
  const { charsMax, itemsMax } = AUDIT_LIMITS
  const truncate = (text: string): string => (text.length > charsMax ? `${text.slice(0, charsMax)}…` : text)
  const entries = Object.entries(fields).map(([name, value]) => {
    if (typeof value !== 'object') return [name, typeof value === 'string' ? truncate(value) : value]
    const more = value.length > itemsMax ? [`and ${value.length - itemsMax} more`] : []
    return [name, value.length === 0 ? undefined : [...value.slice(0, itemsMax).map(truncate), ...more]]
  })
  return Object.fromEntries(entries)
}
