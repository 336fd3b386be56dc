/**
 * How commands of ours end: the sentence for a failure; of transfers also exit status and signals.
 */
import process from 'node:process'
import type { CutOver } from '../../../src/agents/transfer/cut-over.ts'
import { printable } from '../../../src/platform/printable.ts'
import { writeError } from '../../../src/platform/standard-error.ts'
import { adviceOn, hint } from './hints.ts'
import type { ProgressDisplay } from './progress.ts'

/** Exit status of `muster import` and `muster export`. */
export const EXIT = { done: 0, failed: 1, usageError: 2, differs: 3, refused: 4, interrupted: 130 } as const

export const EXIT_HELP = `
Exit status: 0 done and verified; 1 failed (a server is unreachable, a file is damaged); 2 usage error;
3 source and target differ; 4 the target refused some keys; 130 interrupted.`

class Interrupted extends Error {}

/**
 * Listens for signals: the first asks a following import to end in order, a second, or one before it follows, ends all at once.
 * SIGUSR1, or Enter on a terminal, asks for the cut-over.
 */
export function interruptible(
  display: ProgressDisplay,
  cutOver: CutOver | undefined,
  typed: boolean,
): { readonly signal: AbortSignal; end(): void } {
  const over = new AbortController()
  const stop = (): void => {
    if (cutOver !== undefined && cutOver.mode !== 'now' && display.currentPhase === 'following') {
      display.say('ending: carrying over what has happened, then verifying')
      cutOver.request('now')
    } else over.abort(new Interrupted('interrupted'))
  }
  const onceQuiet = (): void => cutOver?.request('quiet')
  process.on('SIGINT', stop).on('SIGTERM', stop)
  if (cutOver !== undefined) process.on('SIGUSR1', onceQuiet)
  const takesEnter = typed && cutOver !== undefined && process.stdin.isTTY === true
  if (takesEnter) process.stdin.on('data', onceQuiet)
  return {
    signal: over.signal,
    end: () => {
      process.off('SIGINT', stop).off('SIGTERM', stop).off('SIGUSR1', onceQuiet)
      if (takesEnter) process.stdin.off('data', onceQuiet).pause()
    },
  }
}

/** A sentence for people, on a line of standard error. If it describes a common failure, the hint follows. */
export function say(sentence: string): void {
  writeError(`muster: ${printable(sentence)}\n`)
  hint(adviceOn(sentence))
}

/** An error for users, with the code that stays the same over releases where it has one. */
export function failureText(error: Error): string {
  const code = 'code' in error && typeof error.code === 'string' ? ` (${error.code})` : ''
  return `${error.message}${code}`
}

/** Prints why it failed; the exit status. @param advice What the user can do, on a line of its own. */
export function fail(display: ProgressDisplay, error: unknown, signal: AbortSignal, advice: string): number {
  if (signal.aborted) {
    display.say(`interrupted. ${advice}`)
    return EXIT.interrupted
  }
  if (!(error instanceof Error)) throw error
  const code = 'code' in error ? error.code : undefined
  display.say(`muster: ${failureText(error)}`)
  hint(adviceOn(error.message))
  // Errors that nobody expected show where they come from.
  if (code === undefined && !(error instanceof RangeError))
    for (const line of (error.stack ?? '').split('\n')) display.say(line)
  else if (!(error instanceof RangeError)) display.say(advice)
  return EXIT.failed
}

/** Runs a command, which may return its exit status. A failure is printed, and gives the status 1. */
export async function runCommand(work: () => Promise<unknown>): Promise<void> {
  try {
    const status = await work()
    if (typeof status === 'number') process.exitCode = status
  } catch (error) {
    if (!(error instanceof Error)) throw error
    say(failureText(error))
    process.exitCode = 1
  }
}
