/** All events that this member still has, from the newest back: for people, who ask what happened and not what comes next. */

import type { Event } from '../../store/events/event.ts'
import { withoutPurged } from '../../store/events/purges.ts'
import type { StateMachine } from '../../store/state-machine.ts'
import type { Disk } from '../disk.ts'

/** Yields the events below `index`, a block at a time, each block newest first. The disk keeps them until reading ends. */
export async function* readPast(
  store: Pick<StateMachine, 'unsavedEvents' | 'purges'>,
  disk: Pick<Disk, 'holdHistory'>,
  index: number,
): AsyncGenerator<readonly Event[], void, void> {
  const unsaved = store.unsavedEvents().filter((event) => event.index < index)
  const { purges } = store
  const held = disk.holdHistory()
  try {
    let before = unsaved[0]?.index ?? index
    yield withoutPurged(unsaved, purges).toReversed()
    for (let events = await held.readBefore(before); events.length > 0; events = await held.readBefore(before)) {
      before = (events[0] as Event).index
      yield withoutPurged(events, purges).toReversed()
    }
  } finally {
    held.release()
  }
}
