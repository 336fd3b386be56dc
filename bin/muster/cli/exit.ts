/**
 * Prints errors and sets the exit status of muster's own commands. Also handles signals for `import` and `export`.
 */
import process from 'node:process'
import type { CutOver } from '../../../src/agents/transfer/cut-over.ts'
import { printable } from '../../../src/platform/printable.ts'
import { writeStderr } from '../../../src/platform/standard-error.ts'
import { hintForError, printHint } from './hints.ts'
import type { ProgressDisplay } from './progress.ts'

/** Exit status of `muster import` and `muster export`. */
export const EXIT = { done: 0, failed: 1, usageError: 2, differs: 3, refused: 4, interrupted: 130 } as const

export const EXIT_HELP = `
Exit status: 0 done and verified; 1 failed (a server is unreachable, a file is damaged); 2 usage error;
3 source and target differ; 4 the target refused some keys; 130 interrupted.`

class InterruptedError extends Error {}

/**
 * Installs the signal handlers of an import or export. The first SIGINT or SIGTERM makes an import that is following changes finish
 * gracefully. A second signal, or one in another phase, aborts at once. SIGUSR1, or Enter on a terminal, requests the cut-over: the import
 * ends once the source has been idle for a while.
 */
export function handleTransferSignals(
  display: ProgressDisplay,
  cutOver: CutOver | undefined,
  acceptsEnter: boolean,
): { readonly signal: AbortSignal; end(): void } {
  const abortController = new AbortController()
  const stop = (): void => {
    if (cutOver !== undefined && cutOver.mode !== 'now' && display.currentPhase === 'following') {
      display.printMessage('ending: carrying over what has happened, then verifying')
      cutOver.request('now')
    } else abortController.abort(new InterruptedError('interrupted'))
  }
  const requestCutOver = (): void => cutOver?.request('quiet')
  process.on('SIGINT', stop).on('SIGTERM', stop)
  if (cutOver !== undefined) process.on('SIGUSR1', requestCutOver)
  const listensToStdin = acceptsEnter && cutOver !== undefined && process.stdin.isTTY === true
  if (listensToStdin) process.stdin.on('data', requestCutOver)
  return {
    signal: abortController.signal,
    end: () => {
      process.off('SIGINT', stop).off('SIGTERM', stop).off('SIGUSR1', requestCutOver)
      if (listensToStdin) process.stdin.off('data', requestCutOver).pause()
    },
  }
}

/** Prints a message on standard error. If it describes a common failure, a hint follows, and otherwise `fallbackHint`. */
export function printNotice(message: string, fallbackHint?: string): void {
  writeStderr(`muster: ${printable(message)}\n`)
  printHint(hintForError(message) ?? fallbackHint)
}

/** Formats an error for the user. Appends its code, if it has one, because codes are stable across releases. */
export function formatError(error: Error): string {
  const code = 'code' in error && typeof error.code === 'string' ? ` (${error.code})` : ''
  return `${error.message}${code}`
}

/** Prints the error of a transfer and returns the exit status. @param advice What the user can do, printed on a separate line. */
export function reportTransferFailure(
  display: ProgressDisplay,
  error: unknown,
  signal: AbortSignal,
  advice: string,
): number {
  if (signal.aborted) {
    display.printMessage(`interrupted. ${advice}`)
    return EXIT.interrupted
  }
  if (!(error instanceof Error)) throw error
  const code = 'code' in error ? error.code : undefined
  display.printMessage(`muster: ${formatError(error)}`)
  printHint(hintForError(error.message))
  // Print the stack trace of an unexpected error.
  if (code === undefined && !(error instanceof RangeError))
    for (const line of (error.stack ?? '').split('\n')) display.printMessage(line)
  else if (!(error instanceof RangeError)) display.printMessage(advice)
  return EXIT.failed
}

/** Runs a command, which may return its exit status. An error is printed and sets the status to 1. */
export async function runCommand(work: () => Promise<unknown>): Promise<void> {
  try {
    const status = await work()
    if (typeof status === 'number') process.exitCode = status
  } catch (error) {
    if (!(error instanceof Error)) throw error
    printNotice(formatError(error))
    process.exitCode = 1
  }
}
