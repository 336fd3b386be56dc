/**
 * Check and reload commands.
 *
 * Owns: the timeout of a run, and the words for its end. Leaves to others: the run (`platform/shell-command.ts`).
 */

import { runShell, type ShellOutcome } from '../../platform/shell-command.ts'

/** Characters of output that are kept; of more, the end. */
const OUTPUT_CHARS_MAX = 16 * 1024

export interface CommandResult {
  /** It ended with status 0, in time. */
  readonly ok: boolean
  /** How it ended, for people. */
  readonly how: string
  /** The end of both outputs. */
  readonly output: string
}

/**
 * Runs `sh -c`. Never rejects.
 *
 * @param timeoutMs After it the command and its children are killed.
 * @param name Stuck runs are counted by it. Give one if the command's text differs from run to run.
 */
export async function runCommand(
  command: string,
  timeoutMs: number,
  signal?: AbortSignal,
  name = command,
  variables: Readonly<Record<string, string>> = {},
): Promise<CommandResult> {
  const kill = new AbortController()
  const interrupt = (): void => kill.abort('was interrupted')
  const timer = setTimeout(() => kill.abort(`took longer than ${timeoutMs / 1000} s`), timeoutMs)
  signal?.addEventListener('abort', interrupt, { once: true })
  if (signal?.aborted === true) interrupt()
  const options = { signal: kill.signal, name, variables, outputCharsMax: OUTPUT_CHARS_MAX, mayStartDaemons: true }
  const { end, output } = await runShell(command, options)
  clearTimeout(timer)
  signal?.removeEventListener('abort', interrupt)
  const ok = end.kind === 'exited' && end.code === 0 && !kill.signal.aborted
  return { ok, how: wordsFor(end, kill.signal.reason), output }
}

function wordsFor(end: ShellOutcome, whyKilled: string | undefined): string {
  switch (end.kind) {
    case 'refused':
      return end.why
    case 'not started':
      return `could not start: ${end.why}`
    case 'stuck':
      return `${whyKilled}, and cannot be killed: it runs on`
    case 'exited':
      return whyKilled ?? (end.by === null ? `ended with status ${end.code}` : `was ended by ${end.by}`)
  }
}
