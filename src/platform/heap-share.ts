/** Limits on input that shrink with the heap, so that a small process refuses what it could not hold. */
import { getHeapStatistics } from 'node:v8'

const HEAP_GIB = getHeapStatistics().heap_size_limit / 2 ** 30

/** @param limit Applies with a heap of `neededGib` or more. */
export function scaledToHeap(limit: number, neededGib: number): number {
  return Math.floor(limit * Math.min(1, HEAP_GIB / neededGib))
}
