/**
 * Records, run-length encoded, how far each applied entry advanced the store index. That amount is the entry's *step*. A rejected write has
 * a step of 0.
 *
 * The list goes into the next log record, and is read only to salvage a damaged data directory (`disk/salvage/replay.ts`). Once an entry is
 * lost, replaying the later ones no longer reproduces their store indexes, or whether their conditions held.
 */
import type { Index } from '../../raft/types.ts'

/**
 * The log index of the first entry and the store index before it, followed by pairs: a count of consecutive entries, and the step of each.
 */
export type StepList = readonly number[]

/** The store index before an entry, and after it. */
export interface IndexStep {
  readonly from: number
  readonly to: number
}

/** Collects the steps. The list stays short, because every checkpoint syncs the log, and each synced write takes the list. */
export class StoreIndexSteps {
  #list: number[] | undefined
  #nextIndex: Index = 0

  record(index: Index, from: number, to: number): void {
    // A snapshot makes the entries before it irrelevant, so the list starts again.
    if (this.#list === undefined || index !== this.#nextIndex) this.#list = [index, from, 0, to - from]
    const list = this.#list
    const countAt = list.length - 2
    if (list[countAt + 1] === to - from) list[countAt] = (list[countAt] as number) + 1
    else list.push(1, to - from)
    this.#nextIndex = index + 1
  }

  /** Returns the steps that were recorded since the last call. */
  take(): StepList | undefined {
    const list = this.#list
    this.#list = undefined
    return list
  }
}

export function* stepsIn(list: StepList): Generator<readonly [Index, IndexStep], void, void> {
  let [index = 0, from = 0] = list
  for (let at = 2; at < list.length; at += 2) {
    const [count = 0, step = 0] = list.slice(at, at + 2)
    for (let done = 0; done < count; done += 1, from += step) yield [index++, { from, to: from + step }]
  }
}
