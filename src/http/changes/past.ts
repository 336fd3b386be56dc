/**
 * Searches of the history, from the newest event back.
 *
 * Owns: how many there may be at a time. Each may read all past events, with a turn of the loop between two blocks.
 */

import { setImmediate as nextPass } from 'node:timers/promises'
import type { Event } from '../../store/events/event.ts'
import type { Permit } from '../access/permit.ts'
import type { SharedLimit } from '../clients/shared-limit.ts'
import { overloaded } from '../keys/refused.ts'
import type { MemberPort } from '../ports.ts'

export class Past {
  readonly #member: Pick<MemberPort, 'readPast'>
  readonly #permit: Permit
  readonly #searches: SharedLimit

  constructor(member: Pick<MemberPort, 'readPast'>, searches: SharedLimit, permit: Permit) {
    this.#member = member
    this.#searches = searches
    this.#permit = permit
  }

  /**
   * Shows `look` the events below an index, until it says that it is done.
   *
   * @returns whether it did. @throws Refused
   */
  async search(before: number, look: (event: Event) => boolean): Promise<boolean> {
    const { socket } = this.#permit.holder
    if (!this.#searches.take(socket)) throw overloaded('historyReadsMax')
    try {
      for await (const events of this.#member.readPast(before)) {
        await this.#permit.demand()
        if (events.some(look)) return true
        await nextPass()
      }
      return false
    } finally {
      this.#searches.give(socket)
    }
  }

  /** The newest event below an index that `matches`. */
  async find(before: number, matches: (event: Event) => boolean): Promise<Event | undefined> {
    let found: Event | undefined
    await this.search(before, (event) => {
      if (matches(event)) found = event
      return found !== undefined
    })
    return found
  }
}
