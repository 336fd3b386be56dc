/**
 * Turns the files that a start left packed (`store/saving/packer.ts`) into nodes, beside the clients' requests.
 *
 * Owns: the pace. Whoever asks for a file before its turn has it unpacked at once.
 */
import type { StateMachine } from '../../store/state-machine.ts'

/** Some 2 ms of work, and a rest after it. */
const SLICE_FILES = 1000
const REST_MS = 2
/** The first slices run unoptimized and take ten times as long. Clients that have waited for the port go before them. */
const FIRST_REST_MS = 50

/** Ends by itself, after about a second unless the member is busy. It keeps no process alive. */
export function unpackInSlices(store: Pick<StateMachine, 'tree'>, restMs = FIRST_REST_MS): void {
  setTimeout(() => {
    if (store.tree.unpack(SLICE_FILES)) unpackInSlices(store, REST_MS)
  }, restMs).unref()
}
