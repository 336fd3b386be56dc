/** `muster apply --wait`: its options, its lines of progress, and its exit status. */
import type { Command } from 'commander'
import { DURATION_MS_MAX } from '../../../src/agents/render/duration.ts'
import { type Applied, awaitOutcome, type Outcome, patiently } from '../../../src/agents/rollout/progress.ts'
import { ApiError } from '../../../src/client/errors.ts'
import type { Keys } from '../../../src/client/keys.ts'
import { printable } from '../../../src/platform/printable.ts'
import { ROLLOUTS } from '../../../src/rollout/records.ts'
import { progressText, type RolloutStatus } from '../../../src/rollout/status.ts'
import { EXIT, failureText, say } from '../cli/exit.ts'
import { spanMs } from '../cli/go-values.ts'
import { groupName } from './group-name.ts'
import { print, ROLLOUT_FAILED } from './run.ts'

export interface WaitFlags {
  readonly wait?: boolean
  readonly revertOnFailure?: boolean
  readonly group?: string
  /** Milliseconds. */
  readonly waitTimeout?: number
  readonly values: boolean
}

const WAIT_MS_DEFAULT = 30 * 60_000
const REVERT_MS_MAX = 30_000

export function addWaitOptions(command: Command): void {
  command
    .option('--wait', 'follow the rollout to the copies that run with --group, and fail if it stops')
    .option('--revert-on-failure', 'wait, and take the change back if a copy refuses it')
    .option('--group <NAME>', 'wait for this group only, and fail if it has no copy', groupName)
    .option('--wait-timeout <DURATION>', 'wait, but no longer than this (default: 30m)', spanMs)
}

/** @returns the exit status. */
export async function awaitRollouts(client: Keys, applied: Applied, flags: WaitFlags): Promise<number> {
  const { group, waitTimeout = WAIT_MS_DEFAULT } = flags
  if ([flags.wait, flags.revertOnFailure, group, flags.waitTimeout].every((flag) => flag === undefined))
    return EXIT.done
  const said = new Map<string, string>()
  const onStatus = (lane: string, status: RolloutStatus): void => {
    const line = printable(`${status.group}: ${progressText(status)}`)
    if (said.get(lane) !== line) print([line])
    said.set(lane, line)
  }
  const signal = AbortSignal.timeout(Math.ceil(Math.min(waitTimeout, DURATION_MS_MAX)))
  const outcome = await awaitOutcome(client, applied, { group, signal, onStatus }).catch((error: unknown) => {
    if (!(error instanceof ApiError && error.status === 401)) throw error
    throw new Error(
      `cannot follow the rollout: the user has to read ${ROLLOUTS}/*, or ${ROLLOUTS}/NAME/* with --group NAME`,
    )
  })
  const problem = problemOf(outcome, applied, flags)
  if (problem === undefined) return EXIT.done
  say(problem)
  if (outcome.kind === 'failed' && flags.revertOnFailure === true) await takeBack(client, applied, outcome.group)
  return ROLLOUT_FAILED
}

/** Prints a good outcome. */
function problemOf(outcome: Outcome, { prefix }: Applied, { group, values }: WaitFlags): string | undefined {
  switch (outcome.kind) {
    case 'done':
      return void print(['The rollout is complete.'])
    case 'untouched':
      return void print(['No copy follows the keys that have changed.'])
    case 'unheard':
      if (group !== undefined) return `no copy of ${group} is listening to ${prefix}`
      return void print([
        `No copy is listening to ${prefix}: only muster render and muster env with --group report back.`,
      ])
    case 'timeout':
      return 'the rollout has not ended within --wait-timeout, and goes on; see muster rollout status'
    case 'replaced':
      return `a later change has replaced this one before it reached all of ${outcome.group}; see muster rollout status`
    case 'deserted':
      return `all copies of ${outcome.group} have ended during the rollout`
    case 'failed': {
      const { copy, reason } = outcome.failure
      // Behind the colon a check may quote the file.
      const shown = values ? reason : reason.replace(/: .*/s, '; muster rollout status says more')
      return `the rollout of ${outcome.group} has stopped at ${copy}: ${shown}`
    }
  }
}

async function takeBack(client: Keys, { prefix, index }: Applied, group: string): Promise<void> {
  if (index === undefined)
    return say(`this run knows of no change of its own to take back; see muster revert ${prefix} --dry-run`)
  try {
    // Sending it again is safe: the second time the keys are no longer what the change left.
    const note = `revert of ${index}: the rollout of ${group} failed`
    await patiently(() => client.revert(index, { note }), AbortSignal.timeout(REVERT_MS_MAX))
    print([`Took back the change at index ${index}.`])
  } catch (error) {
    say(`could not take the change back; see muster history ${prefix}: ${failureText(error as Error)}`)
  }
}
