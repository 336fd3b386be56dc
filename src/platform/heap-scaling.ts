/** Scales input limits down with the heap size, so that a small process refuses input that it could not hold. */
import { getHeapStatistics } from 'node:v8'

const HEAP_GIB = getHeapStatistics().heap_size_limit / 2 ** 30

/** @param limit Applies with a heap of `neededGib` or more. */
export function scaledToHeap(limit: number, neededGib: number): number {
  return Math.floor(limit * Math.min(1, HEAP_GIB / neededGib))
}
