/**
 * Remembers the Consul registrations that this member has refused, for `muster status`. Some clients ignore the error and run unlisted.
 *
 * Any caller can add an entry without a login. So entries are bounded, stay in memory, and never reach the Raft log.
 */

import { isIP } from 'node:net'
import type { FastifyRequest } from 'fastify'
import type { RefusedRegistrationJson } from '../../api.ts'
import type { Log } from '../../platform/logger.ts'
import { clientOf } from '../clients/client-table.ts'
import { parseBoundedJson } from '../request/bounded-json.ts'
import { bodyOf } from '../routing/declarations.ts'

export const REFUSAL_LIMITS = {
  /** One entry stands for one service and caller. The least recent one is dropped first. */
  entriesMax: 32,
  nameCharsMax: 128,
  addressCharsMax: 64,
  /** A longer body is counted without a name. */
  bodyBytesMax: 64 * 1024,
  /** How long an entry stays after its last attempt. */
  ageMsMax: 24 * 3_600_000,
  logWindowMs: 60_000,
  logLinesMax: 10,
}

type Attempt = Pick<RefusedRegistrationJson, 'service' | 'address' | 'forwardedFor'>

interface RefusalEntry {
  readonly json: RefusedRegistrationJson
  /** If the service had instances already, then having some later does not show that this caller has been fixed. */
  readonly hadInstances: boolean
}

export class RefusedRegistrations {
  /** The attempts since startup. */
  total = 0
  readonly #log: Log
  readonly #hasInstances: (service: string) => boolean
  /** In the order of their last attempts. */
  readonly #entries = new Map<string, RefusalEntry>()
  #logWindow = { startMs: Number.NEGATIVE_INFINITY, lines: 0 }

  constructor(log: Log, hasInstances: (service: string) => boolean) {
    this.#log = log
    this.#hasInstances = hasInstances
  }

  record(attempt: Attempt): void {
    this.total += 1
    this.#prune()
    const key = JSON.stringify(attempt)
    const count = (this.#entries.get(key)?.json.count ?? 0) + 1
    this.#entries.delete(key)
    const [oldest = ''] = this.#entries.keys()
    if (this.#entries.size >= REFUSAL_LIMITS.entriesMax) this.#entries.delete(oldest)
    const json = { ...attempt, count, lastMs: Date.now() }
    this.#entries.set(key, { json, hadInstances: this.#hasInstances(attempt.service) })
    this.#warn(attempt)
  }

  list(): readonly RefusedRegistrationJson[] {
    this.#prune()
    return Array.from(this.#entries.values(), ({ json }) => json)
  }

  #prune(): void {
    for (const [key, { json, hadInstances }] of this.#entries) {
      const isExpired = Date.now() - json.lastMs >= REFUSAL_LIMITS.ageMsMax
      if (isExpired || (!hadInstances && this.#hasInstances(json.service))) this.#entries.delete(key)
    }
  }

  #warn(attempt: Attempt): void {
    const nowMs = performance.now()
    if (nowMs - this.#logWindow.startMs >= REFUSAL_LIMITS.logWindowMs) this.#logWindow = { startMs: nowMs, lines: 0 }
    this.#logWindow.lines += 1
    if (this.#logWindow.lines > REFUSAL_LIMITS.logLinesMax) return
    this.#log.warn(
      { ...attempt, total: this.total },
      'refused a Consul registration: point the program at a local "musterd --proxy on", or read the log of its proxy',
    )
  }
}

export function attemptOf(request: FastifyRequest): Attempt {
  // A proxy appends its caller. The header is not authenticated, so it is shown beside the connection's address and never replaces it.
  const forwarded = String(request.headers['x-forwarded-for']).split(',').at(-1)?.trim() ?? ''
  const isAddress = forwarded.length <= REFUSAL_LIMITS.addressCharsMax && isIP(forwarded) !== 0
  return {
    service: serviceNameIn(bodyOf(request)),
    address: clientOf(request.raw.socket),
    forwardedFor: isAddress ? forwarded.replace(/^::ffff:/, '') : null,
  }
}

/** Returns an empty string if the body names no service. Some clients write Consul's fields in lower case. */
export function serviceNameIn(body: string): string {
  try {
    const fields = Object(parseBoundedJson(body))
    const name: unknown = fields.Name ?? fields.name
    return typeof name === 'string' ? name.slice(0, REFUSAL_LIMITS.nameCharsMax).toWellFormed() : ''
  } catch {
    return ''
  }
}
