/** Reads all events that this member still has, newest first. It serves the change history that users browse, not watchers. */

import type { Event } from '../../store/events/event.ts'
import { withoutPurged } from '../../store/events/purges.ts'
import type { StateMachine } from '../../store/state-machine.ts'
import type { Disk } from '../disk.ts'

/** Yields the events below `index`, a block at a time, each block newest first. The disk keeps them until reading ends. */
export async function* readPastEvents(
  store: Pick<StateMachine, 'unsavedEvents' | 'purges'>,
  disk: Pick<Disk, 'pinHistory'>,
  index: number,
): AsyncGenerator<readonly Event[], void, void> {
  const unsaved = store.unsavedEvents().filter((event) => event.index < index)
  const { purges } = store
  const pinned = disk.pinHistory()
  try {
    let before = unsaved[0]?.index ?? index
    yield withoutPurged(unsaved, purges).toReversed()
    for (let events = await pinned.readBefore(before); events.length > 0; events = await pinned.readBefore(before)) {
      before = (events[0] as Event).index
      yield withoutPurged(events, purges).toReversed()
    }
  } finally {
    pinned.release()
  }
}
