/** Checks that a disk that was not wiped never loses a key, whatever happens to the rest of its cluster. These runs delete no keys. */
import type { StateMachine } from '../../../src/store/state-machine.ts'
import { wrong } from '../failure.ts'

/** The directory that clients write to. */
export const WRITTEN = '/written'

export function keysIn(store: StateMachine): readonly string[] {
  return [...(store.tree.find(WRITTEN)?.children?.values() ?? [])].map(({ key }) => key)
}

export class SurvivingCopy {
  #keys: readonly string[] = []

  /** `store` was read from the disk of that machine. */
  found(name: string, store: StateMachine): void {
    const gone = this.#keys.filter((key) => store.tree.find(key) === undefined)
    if (gone.length > 0) throw wrong(`the disk of ${name} held ${gone.slice(0, 5)}, and does so no more`)
    this.#keys = keysIn(store)
  }
}
