/**
 * Runs check and reload commands with a timeout, and describes how they ended. `platform/shell-command.ts` starts the process.
 */

import { runShell, type ShellOutcome } from '../../platform/shell-command.ts'

/** The most output that is kept. Longer output is cut at the beginning. */
const OUTPUT_CHARS_MAX = 16 * 1024

export interface CommandResult {
  /** The command exited with status 0 before the timeout. */
  readonly ok: boolean
  /** Describes how the command ended, for messages. */
  readonly exitDescription: string
  /** The end of standard output and standard error. */
  readonly output: string
}

/**
 * Runs `sh -c`. Never rejects.
 *
 * @param timeoutMs After this time the command and its children are killed.
 * @param name The name under which runs that cannot be killed are counted. Pass one if the command's text differs between runs.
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
  const { outcome, output } = await runShell(command, options)
  clearTimeout(timer)
  signal?.removeEventListener('abort', interrupt)
  const ok = outcome.kind === 'exited' && outcome.code === 0 && !kill.signal.aborted
  return { ok, exitDescription: describeExit(outcome, kill.signal.reason), output }
}

function describeExit(end: ShellOutcome, whyKilled: string | undefined): string {
  switch (end.kind) {
    case 'refused':
      return end.why
    case 'not started':
      return `could not start: ${end.why}`
    case 'stuck':
      return `${whyKilled}, and cannot be killed: it runs on`
    case 'exited':
      return whyKilled ?? (end.exitSignal === null ? `ended with status ${end.code}` : `was ended by ${end.exitSignal}`)
  }
}
