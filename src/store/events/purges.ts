/**
 * Filters purged events out of the history. A purge covers every earlier change of a key and of the keys below it.
 *
 * Events are removed entirely, because one with a blanked value would make a watcher, or a revert, write an empty value. The store
 * remembers a purge, and filters all reads, until a checkpoint has rewritten the history.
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
    if (event.metadata?.removed?.some(isPurged) !== true) return [event]
    // Drop the whole list, because a revert of only the remaining keys would look complete.
    const { removed: _removed, ...metadata } = event.metadata
    return [{ ...event, metadata }]
  })
}
