/**
 * A bug that can be injected into the sources for mutation testing, and removed again.
 *
 * Defines the fields of a bug, and checks that its source snippet occurs exactly once. `bugs.ts` lists the bugs, and `hunt.ts` finds out
 * which test detects each.
 */
import type { RunKind } from './seeds.ts'

/** What a bug costs the users of a cluster: keys or answers that are wrong, a cluster that stands still, or less than that. */
export type Risk = 'data' | 'progress' | 'neither'

export interface Bug {
  /** What the code does wrong, in plain words. */
  readonly name: string
  /** From the root. */
  readonly file: string
  /** A piece of that file, as it stands there, which must be there once. */
  readonly find: string
  /** What takes its place. */
  readonly put: string
  readonly risks: Risk
  /** The test file that has to see it. Without one the simulator has to. */
  readonly test?: string
  /** A test file that sees it too, and is asked where the simulator sees nothing. */
  readonly seenToo?: string
  /** It shows only in the runs of `tests/sim/lifecycle/`. */
  readonly needsOperator?: boolean
  /** For a bug that we really had: a run of the simulator that fails with it. The gate replays it, and the search checks that it is not stale. */
  readonly regression?: { readonly seed: number; readonly kind: RunKind }
}

/** Whether the piece of `bug` stands in the text of its file, once. */
export function fits(bug: Bug, text: string): boolean {
  const at = text.indexOf(bug.find)
  return at >= 0 && text.indexOf(bug.find, at + 1) < 0
}

/** The text of `bug.file` with the bug in it. Throws an Error that names the bug when it does not fit. */
export function plant(bug: Bug, text: string): string {
  if (!fits(bug, text)) {
    const how = text.includes(bug.find) ? 'is there more than once' : 'is not there any more'
    throw new Error(
      `cannot put in the bug "${bug.name}": its piece of ${bug.file} ${how}; make its row in tests/mutants/ fit the code again`,
    )
  }
  return text.replace(bug.find, () => bug.put)
}
