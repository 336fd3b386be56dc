/**
 * A fake for membership changes. It records each request, and returns the result that the test has set.
 */
import type { Authorize, MemberChangesPort, MembershipChangeResult } from '../../src/http/ports.ts'

export const ADDED_ID = 'abc123'

export class FakeMemberChanges implements MemberChangesPort {
  /** What the next change ends in. */
  answer: MembershipChangeResult = { ok: true }
  readonly asked: (readonly unknown[])[] = []

  add(peerUrls: readonly string[], done: Parameters<MemberChangesPort['add']>[1], authorize: Authorize): void {
    this.#change(['add', peerUrls], authorize, (answer) =>
      done(answer.ok ? { ok: true, member: { id: ADDED_ID, name: '', peerURLs: peerUrls, clientURLs: [] } } : answer),
    )
  }

  update(
    id: string,
    peerUrls: readonly string[],
    done: (answer: MembershipChangeResult) => void,
    authorize: Authorize,
  ): void {
    this.#change(['update', id, peerUrls], authorize, done)
  }

  remove(id: string, done: (answer: MembershipChangeResult) => void, authorize: Authorize): void {
    this.#change(['remove', id], authorize, done)
  }

  #change(change: readonly unknown[], authorize: Authorize, done: (answer: MembershipChangeResult) => void): void {
    authorize((refusal) => {
      if (refusal === 'denied') return done({ ok: false, reason: 'denied' })
      this.asked.push(change)
      done(this.answer)
    })
  }
}
