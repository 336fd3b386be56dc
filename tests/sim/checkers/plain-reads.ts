/**
 * Checks that local (non-quorum) reads on one member never go back in time, even across a restart. They may be stale.
 *
 * A starting member serves no clients until a quorum read has succeeded on it (`server/start/catch-up.ts`). The simulated readers follow
 * that rule.
 */
import type { StateMachine } from '../../../src/store/state-machine.ts'
import type { Checker, WatchedMember } from '../checker.ts'
import { wrong } from '../failure.ts'

export class PlainReadsChecker implements Checker {
  readonly name = 'plain reads'
  readonly #seen = new Map<string, number>()

  readPlain(member: WatchedMember, { appliedIndex }: StateMachine): void {
    const seen = this.#seen.get(member.id) ?? 0
    if (appliedIndex < seen)
      throw wrong(`a plain read at ${member.name} sees ${appliedIndex}; an earlier one saw ${seen}`)
    this.#seen.set(member.id, appliedIndex)
  }
}
