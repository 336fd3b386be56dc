/**
 * Decodes in the background the keys that startup left packed as bytes (`store/saving/packer.ts`). A key that a client reads earlier is
 * decoded on demand.
 */
import type { StateMachine } from '../../store/state-machine.ts'

/** About 2 ms of work, followed by a pause. */
const KEYS_PER_SLICE = 1000
const PAUSE_MS = 2
/** The first slices run unoptimized and take ten times as long, so clients that have waited for the port are served first. */
const FIRST_PAUSE_MS = 50

/** Finishes after about a second, unless the member is busy. It does not keep the process alive. */
export function unpackInSlices(store: Pick<StateMachine, 'tree'>, pauseMs = FIRST_PAUSE_MS): void {
  setTimeout(() => {
    if (store.tree.unpack(KEYS_PER_SLICE)) unpackInSlices(store, PAUSE_MS)
  }, pauseMs).unref()
}
