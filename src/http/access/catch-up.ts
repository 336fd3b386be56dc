/**
 * Finds out, before a request is denied, whether this member has all users, roles and tokens.
 *
 * Owns: that denials cost the cluster one linearizable read at a time, however many there are. Whoever comes during one shares the next,
 * since the one under way may have begun before their token was made. So nobody waits for more than two, and a read has a timeout.
 */
import type { MemberPort } from '../ports.ts'

type Member = Pick<MemberPort, 'healthy' | 'freshness'>

export class CatchUp {
  readonly #member: Member
  #last = Promise.resolve(true)
  #next: Promise<boolean> | undefined

  constructor(member: Member) {
    this.#member = member
  }

  /** @returns whether the member now has all that was acknowledged before this call. */
  confirm(): Promise<boolean> {
    if (this.#member.freshness.isStale) return Promise.resolve(false)
    this.#next ??= this.#last.then(() => {
      this.#next = undefined
      return new Promise<boolean>((done) => this.#member.healthy(done))
    })
    this.#last = this.#next
    return this.#next
  }
}
