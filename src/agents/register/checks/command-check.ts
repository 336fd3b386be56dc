/**
 * A look by a command: what is its exit status.
 *
 * Owns: what the end of a run means for the check. Leaves to others: the run (`platform/shell-command.ts`).
 */
import { runShell } from '../../../platform/shell-command.ts'
import type { CheckResult } from './check.ts'

/** Characters of its output that are kept, the last ones; the rest is read and dropped. */
const OUTPUT_CHARS_MAX = 1_024

/** Runs once. Never rejects. */
export async function checkCommand(command: string, signal: AbortSignal): Promise<CheckResult> {
  const options = { signal, name: command, outputCharsMax: OUTPUT_CHARS_MAX, mayStartDaemons: false }
  const { end, output } = await runShell(command, options)
  if (end.kind === 'stuck') return critical('timed out, and cannot be killed')
  if (end.kind !== 'exited') return critical(end.why)
  if (end.code === 0) return { status: 'passing', output }
  return critical(signal.aborted ? 'timed out' : `${end.by ?? `exit status ${end.code}`} ${output}`)
}

function critical(output: string): CheckResult {
  return { status: 'critical', output }
}
