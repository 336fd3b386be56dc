/**
 * The audit log: lines of the member's log that have the field `audit`.
 *
 * Owns: their fields, and their rate. Failed logins have a bound of their own, so that a stranger cannot crowd out what an administrator
 * did. Nothing here is a secret: tokens appear by id, and the name of a failed login only if it is a user's, since people type passwords there.
 */

import type { AccessChangeJson } from '../../api.ts'
import type { Log } from '../../platform/logger.ts'
import type { Caller } from './caller.ts'

export const AUDIT_LIMITS = {
  windowMs: 10_000,
  /** Lines in a window. Further ones are counted, and one line tells how many. */
  actionsMax: 2000,
  failuresMax: 20,
  /** Of a text, and of a list, in a line. */
  charsMax: 200,
  itemsMax: 20,
}

export interface FailedLogin {
  readonly address: string
  readonly reason: string
  readonly user?: string | undefined
  /** Its id. */
  readonly token?: string | undefined
}

type Fields = Readonly<Record<string, string | number | readonly string[] | undefined>>

export class Audit {
  /** Since the start. */
  failedLogins = 0
  readonly #log: Log
  #window: NodeJS.Timeout | undefined
  #actions = 0
  /** Those of this window that have a line. A repetition gets none. */
  readonly #failures = new Set<string>()
  #omittedFailures = 0

  constructor(log: Log, closing: AbortSignal) {
    this.#log = log
    closing.addEventListener('abort', () => this.#endWindow())
  }

  /** @param isConfirmed False: the cluster did not answer, so it may have happened. */
  action(caller: Caller, audit: string, fields: Fields = {}, isConfirmed = true): void {
    this.#beginWindow()
    this.#actions += 1
    if (this.#actions > AUDIT_LIMITS.actionsMax) return
    const who = { by: caller.author, token: caller.token?.id, address: caller.address }
    const outcome = isConfirmed ? 'done' : 'unconfirmed'
    this.#log.info(bounded({ audit, ...who, ...fields, outcome }), `audit: ${audit}`)
  }

  changes(caller: Caller, changes: readonly AccessChangeJson[], isConfirmed: boolean): void {
    for (const { kind, action, name, gains, losses } of changes) {
      this.action(caller, `${kind}.${action}`, { name, gains, losses }, isConfirmed)
    }
  }

  failedLogin(login: FailedLogin): void {
    this.#beginWindow()
    this.failedLogins += 1
    const key = JSON.stringify(login)
    if (this.#failures.has(key) || this.#failures.size >= AUDIT_LIMITS.failuresMax) this.#omittedFailures += 1
    else {
      this.#failures.add(key)
      this.#log.info(bounded({ audit: 'login.failed', ...login }), 'audit: login.failed')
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

function bounded(fields: Fields): object {
  const { charsMax, itemsMax } = AUDIT_LIMITS
  const short = (text: string): string => (text.length > charsMax ? `${text.slice(0, charsMax)}…` : text)
  const entries = Object.entries(fields).map(([name, value]) => {
    if (typeof value !== 'object') return [name, typeof value === 'string' ? short(value) : value]
    const more = value.length > itemsMax ? [`and ${value.length - itemsMax} more`] : []
    return [name, value.length === 0 ? undefined : [...value.slice(0, itemsMax).map(short), ...more]]
  })
  return Object.fromEntries(entries)
}
