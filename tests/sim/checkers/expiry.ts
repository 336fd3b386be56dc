/**
 * Checks that no key expires early, in replicated time or in real time, and that no overdue key remains.
 *
 * Real time is the simulator's global time. At least the TTL must pass between the request that set it and the moment when the first member
 * applies the expiry, regardless of leader changes and wall clocks.
 */
import type { Ttl } from '../../../src/store/commands/command.ts'
import type { Event } from '../../../src/store/events/event.ts'
import type { Applied, Checker, EndState, Write } from '../checker.ts'
import { wrong } from '../failure.ts'
import { DRIFT_MAX } from '../settings.ts'

/** A key that is due is gone after so much of the replicated clock in a cluster that is well. */
const LATE_MS_MAX = 100

interface Due {
  readonly deadlineMs: number
  readonly ttlMs: number
  readonly askedMs: number
}

export class ExpiryChecker implements Checker {
  readonly name = 'expiry'
  readonly #due = new Map<string, Due>()
  readonly #askedMs = new Map<string, number>()
  #expired = 0

  /** Expiries seen so far. */
  get expiredCount(): number {
    return this.#expired
  }

  asked(write: Write): void {
    this.#askedMs.set(`${write.origin}#${write.seq}`, write.askedMs)
  }

  applied({ entry, command, outcome, events, atMs, first }: Applied): void {
    if (!first) return
    if (command?.kind === 'expire') {
      for (const event of events) this.#expire(event, entry.stampMs, atMs)
      return
    }
    const askedMs = this.#askedMs.get(`${entry.origin}#${entry.seq}`) ?? 0
    for (const { paths, ttl } of command?.kind === 'renew' ? command.renewals : []) {
      for (const path of paths) if (this.#due.has(path)) this.#set(path, ttl, entry.stampMs, askedMs)
    }
    // Transactions keep to keys without a TTL here.
    if (outcome?.ok !== true || command?.kind === 'transaction') return
    const { event } = outcome
    if (event.action === 'delete' || event.action === 'compareAndDelete') {
      this.#remove(event)
      return
    }
    const ttl = command !== undefined && 'ttl' in command ? command.ttl : undefined
    this.#set(event.node.key, ttl, entry.stampMs, askedMs)
  }

  ended(members: readonly EndState[]): void {
    for (const { member, store, clockNowMs } of members) {
      const nextMs = store.nextDeadlineMs()
      if (nextMs !== undefined && nextMs < clockNowMs - LATE_MS_MAX) {
        throw wrong(`${member.name} still holds a key that fell due ${clockNowMs - nextMs} ms ago`)
      }
    }
  }

  #set(key: string, ttl: Ttl | undefined, stampMs: number, askedMs: number): void {
    if (ttl === undefined) this.#due.delete(key)
    else this.#due.set(key, { deadlineMs: stampMs + ttl.ms, ttlMs: ttl.ms, askedMs })
  }

  #expire(event: Event, stampMs: number, atMs: number): void {
    this.#expired++
    const { key } = event.node
    const due = this.#due.get(key)
    if (due === undefined) throw wrong(`${key} expired and has no TTL`)
    if (stampMs < due.deadlineMs)
      throw wrong(`${key} expired at ${stampMs} of the replicated clock, due at ${due.deadlineMs}`)
    const lastedMs = atMs - due.askedMs
    if (lastedMs < due.ttlMs / (1 + DRIFT_MAX) - 1) {
      throw wrong(`${key} expired ${lastedMs} ms after it was asked for, with a TTL of ${due.ttlMs} ms`)
    }
    this.#remove(event)
  }

  #remove(event: Event): void {
    const { key, dir } = event.node
    this.#due.delete(key)
    if (!dir) return
    for (const below of this.#due.keys()) if (below.startsWith(`${key}/`)) this.#due.delete(below)
  }
}
