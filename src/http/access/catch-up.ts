/**
 * Confirms, before a request is denied, that this member has the latest users, roles and tokens.
 *
 * Only one linearizable read runs at a time, however many requests are denied. Requests that arrive during a read share the next one, since
 * the running read may have started before their token was created. So a request waits for at most two reads, each of which has a timeout.
 */
import type { MemberPort } from '../ports.ts'

type CatchUpMember = Pick<MemberPort, 'checkLeader' | 'freshness'>

export class AuthCatchUp {
  readonly #member: CatchUpMember
  #last = Promise.resolve(true)
  #next: Promise<boolean> | undefined

  constructor(member: CatchUpMember) {
    this.#member = member
  }

  /** @returns Whether the member now has every write that was acknowledged before this call. */
  confirm(): Promise<boolean> {
    if (this.#member.freshness.isStale) return Promise.resolve(false)
    this.#next ??= this.#last.then(() => {
      this.#next = undefined
      return new Promise<boolean>((done) => this.#member.checkLeader(done))
    })
    this.#last = this.#next
    return this.#next
  }
}
