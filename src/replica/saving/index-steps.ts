/**
 * How many store indexes each applied entry has taken. A write that was refused took none.
 *
 * Owns: the short form in which the log's next record notes that. Only a salvage reads it (`disk/salvage/replay.ts`): once an entry is lost,
 * replaying the later ones no longer gives their indexes, or tells whether their conditions held.
 */
import type { Index } from '../../raft/types.ts'

/** The index of the first entry, and the store index before it. Then pairs: so many entries in a row, and what each of them took. */
export type StepList = readonly number[]

/** The store index before an entry, and after it. */
export interface Step {
  readonly from: number
  readonly to: number
}

/** Its length is bounded by the checkpoints, each of which syncs the log. */
export class IndexSteps {
  #list: number[] | undefined
  #nextIndex: Index = 0

  note(index: Index, from: number, to: number): void {
    // After a snapshot the entries before it are void.
    if (this.#list === undefined || index !== this.#nextIndex) this.#list = [index, from, 0, to - from]
    const list = this.#list
    const countAt = list.length - 2
    if (list[countAt + 1] === to - from) list[countAt] = (list[countAt] as number) + 1
    else list.push(1, to - from)
    this.#nextIndex = index + 1
  }

  /** What was noted since the last call. */
  take(): StepList | undefined {
    const list = this.#list
    this.#list = undefined
    return list
  }
}

export function* stepsIn(list: StepList): Generator<readonly [Index, Step], void, void> {
  let [index = 0, from = 0] = list
  for (let at = 2; at < list.length; at += 2) {
    const [count = 0, taken = 0] = list.slice(at, at + 2)
    for (let done = 0; done < count; done += 1, from += taken) yield [index++, { from, to: from + taken }]
  }
}
