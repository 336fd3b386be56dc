/**
 * A health probe that runs a shell command and checks its exit status.
 */
import { type PublicReason, publicReason, trustedReason } from '../../../platform/public-reason.ts'
import { runShell, type ShellOutcome } from '../../../platform/shell-command.ts'
import type { CheckResult } from './result.ts'

/** How much of the end of the output is kept. The rest is read and dropped. */
const OUTPUT_CHARS_MAX = 1_024

/** Runs the command once. Never rejects. */
export async function checkCommand(command: string, signal: AbortSignal): Promise<CheckResult> {
  const options = { signal, name: command, outputCharsMax: OUTPUT_CHARS_MAX, mayStartDaemons: false }
  const { outcome, output } = await runShell(command, options)
  if (outcome.kind === 'exited' && outcome.code === 0) return { status: 'passing', reason: publicReason`exit status 0` }
  return {
    status: 'critical',
    reason: reasonFor(outcome, signal.aborted),
    output: 'why' in outcome ? outcome.why : output,
  }
}

function reasonFor(end: ShellOutcome, timedOut: boolean): PublicReason {
  if (end.kind === 'stuck') return publicReason`timed out, and cannot be killed`
  if (end.kind === 'refused') return publicReason`not started: too many earlier runs cannot be killed`
  if (end.kind !== 'exited') return publicReason`cannot be started`
  if (timedOut) return publicReason`timed out`
  return end.code === null ? trustedReason(`${end.exitSignal}`) : publicReason`exit status ${end.code}`
}
