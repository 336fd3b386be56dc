/** Invariants that must hold after a recovery, in addition to `nothing-lost.ts`. */
import type { StateMachine } from '../../../src/store/state-machine.ts'
import { wrong } from '../failure.ts'
import type { Running } from '../lifecycle/running.ts'

export function checkFreshIndex({ storeIndex }: StateMachine, seenIndex: number): void {
  if (storeIndex <= seenIndex)
    throw wrong(`the store goes on from index ${storeIndex}, and clients have seen ${seenIndex}`)
}

export function checkEqualIndexes(members: readonly Running[]): void {
  for (const [index, alike] of Map.groupBy(members, ({ replica }) => replica.store.appliedIndex)) {
    const indexes = new Set(alike.map(({ replica }) => replica.store.storeIndex))
    if (indexes.size > 1) throw wrong(`at entry ${index} members have the store indexes ${[...indexes]}`)
  }
}

export function checkStaysOut(running: Running | undefined, id: string): void {
  if (running?.replica.id === id && running.isServing) throw wrong(`${id} was rolled back, and serves again`)
}
