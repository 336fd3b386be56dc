/**
 * Gathers the renewals that a member is asked for into few entries. An entry costs every member a sync, and a renewal is in no hurry.
 *
 * Owns: when an entry is proposed, and handing each request its part of the outcome. The HTTP server bounds how many requests wait.
 */

import assert from 'node:assert'
import { ErrorCode } from '../../api.ts'
import type { ClusterRenewResult } from '../../http/ports.ts'
import type { Replica } from '../../replica/replica.ts'
import type { Renewal } from '../../store/commands/command.ts'
import { failure } from '../../store/commands/outcome.ts'
import type { Overload } from '../health/overload.ts'

/** A renewal waits for a part of its TTL, within bounds. That counts from the last entry, so at an idle member it goes at once. */
const GATHER_MS = { min: 100, max: 300, partOfTtl: 1 / 100 } as const
/** With so many characters of paths an entry goes without waiting, so that applying it holds the loop for some milliseconds only. */
const ENTRY_CHARS = 64 * 1024

type Done = (answer: ClusterRenewResult) => void

export class SharedRenewals {
  readonly #replica: Pick<Replica, 'write'>
  readonly #overload: Overload | undefined
  #waiting: { readonly renewal: Renewal; readonly done: Done }[] = []
  #chars = 0
  #proposedMs = Number.NEGATIVE_INFINITY
  /** When the most urgent of those that wait has to go. */
  #dueMs = Number.POSITIVE_INFINITY
  #timer: NodeJS.Timeout | undefined

  constructor(replica: Pick<Replica, 'write'>, overload?: Overload) {
    this.#overload = overload
    this.#replica = replica
  }

  /** `done` is called once, when the entry is applied here or has failed. */
  add(renewal: Renewal, done: Done): void {
    this.#waiting.push({ renewal, done })
    for (const path of renewal.paths) this.#chars += path.length
    const gatherMs = Math.min(GATHER_MS.max, Math.max(GATHER_MS.min, renewal.ttl.ms * GATHER_MS.partOfTtl))
    const dueMs = this.#proposedMs + gatherMs
    const waitMs = dueMs - performance.now()
    if (waitMs <= 0 || this.#chars >= ENTRY_CHARS) return this.#propose()
    if (dueMs >= this.#dueMs) return
    this.#dueMs = dueMs
    clearTimeout(this.#timer)
    this.#timer = setTimeout(() => this.#propose(), waitMs).unref()
  }

  #propose(): void {
    const waiting = this.#waiting
    this.#waiting = []
    this.#chars = 0
    clearTimeout(this.#timer)
    this.#proposedMs = performance.now()
    this.#dueMs = Number.POSITIVE_INFINITY
    const answered = this.#overload?.renewalsProposed()
    this.#replica.write({ kind: 'renew', renewals: waiting.map(({ renewal }) => renewal) }, (answer) => {
      answered?.()
      if ('condition' in answer) return waiting.forEach(({ done }) => void done(answer))
      assert(answer.ok && answer.found !== undefined, 'the store refuses no renewal')
      let at = 0
      const { index } = answer.event
      for (const [position, { renewal, done }] of waiting.entries()) {
        if (answer.fenced?.has(position)) done(failure(ErrorCode.unauthorized, 'Insufficient credentials', index))
        else done({ ok: true, index, found: answer.found.slice(at, at + renewal.paths.length) })
        at += renewal.paths.length
      }
    })
  }
}
