/**
 * What a purge takes out of the history: every change of a key and of the keys below it, up to that moment.
 *
 * Owns: which events go. They go whole, because one with its value blanked would tell a watcher, or a revert, to write an empty value. A
 * store remembers a purge until a checkpoint has rewritten the past without it, and filters whatever is read until then.
 */
import { isBelow } from '../tree/path.ts'
import type { Event } from './event.ts'

export interface Purge {
  readonly path: string
  /** The store index at which it was applied. */
  readonly index: number
}

export function withoutPurged(events: readonly Event[], purges: readonly Purge[]): readonly Event[] {
  if (purges.length === 0) return events
  return events.flatMap((event) => {
    const isPurged = ({ key }: { readonly key: string }): boolean =>
      purges.some(({ path, index }) => event.index <= index && (key === path || isBelow(path, key)))
    if (isPurged(event.node)) return []
    if (event.annex?.removed?.some(isPurged) !== true) return [event]
    // The whole list: a revert of the rest would pass for a complete one.
    const { removed: _removed, ...annex } = event.annex
    return [{ ...event, annex }]
  })
}
