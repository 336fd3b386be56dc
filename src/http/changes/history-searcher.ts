/**
 * Searches the history backwards from the newest event, with a limit on concurrent searches.
 *
 * A search may read all retained events, so it yields to the event loop between blocks.
 */

import { setImmediate as yieldToEventLoop } from 'node:timers/promises'
import type { Event } from '../../store/events/event.ts'
import type { Permit } from '../access/permit.ts'
import type { SharedLimit } from '../clients/shared-limit.ts'
import { overloadedError } from '../keys/key-api-error.ts'
import type { MemberPort } from '../ports.ts'

export class HistorySearcher {
  readonly #member: Pick<MemberPort, 'readHistory'>
  readonly #permit: Permit
  readonly #searches: SharedLimit

  constructor(member: Pick<MemberPort, 'readHistory'>, searches: SharedLimit, permit: Permit) {
    this.#member = member
    this.#searches = searches
    this.#permit = permit
  }

  /**
   * Calls `visit` for each event below the index `before`, until it returns true.
   *
   * @returns Whether `visit` returned true.
   * @throws KeyApiError
   */
  async search(before: number, visit: (event: Event) => boolean): Promise<boolean> {
    const { socket } = this.#permit.authorizedCaller
    if (!this.#searches.tryAcquire(socket)) throw overloadedError('historyReadsMax')
    try {
      for await (const events of this.#member.readHistory(before)) {
        await this.#permit.revalidateOrThrow()
        if (events.some(visit)) return true
        await yieldToEventLoop()
      }
      return false
    } finally {
      this.#searches.release(socket)
    }
  }

  /** Returns the newest event below the index `before` for which `matches` is true. */
  async find(before: number, matches: (event: Event) => boolean): Promise<Event | undefined> {
    let found: Event | undefined
    await this.search(before, (event) => {
      if (matches(event)) found = event
      return found !== undefined
    })
    return found
  }
}
