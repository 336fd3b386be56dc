/**
 * Plain reads may show an old tree, but on one member they never go back: not from one read to the next, and not over a restart.
 *
 * A member that starts serves nobody before a quorum read has succeeded there (`server/start/catch-up.ts`); whoever reads in the simulator
 * keeps to that.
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
