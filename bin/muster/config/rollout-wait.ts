/**
 * The `--wait` option of `muster apply` and `muster revert`: waits for the rollout, prints its progress, and determines the exit status.
 *
 * A rollout applies a change to the running instances ("copies") of a group one after another. A cohort is the instances of a group that
 * follow the same paths. A shape key stores a document's lists, order and types.
 */
import type { Command } from 'commander'
import { type AppliedTxn, type Comparison, compare } from '../../../src/agents/apply/apply.ts'
import { ConfigError } from '../../../src/agents/apply/errors.ts'
import { DURATION_MS_MAX } from '../../../src/agents/feeds/duration.ts'
import {
  type AppliedChange,
  awaitOtherRollouts,
  awaitOutcome,
  type PendingConfigChange,
  type ProgressOptions,
  type WaitOutcome,
} from '../../../src/agents/rollout/progress.ts'
import { lossText } from '../../../src/attention/losses.ts'
import { type CopyChange, findLostGroups } from '../../../src/attention/lost-copies.ts'
import type { ClusterClient } from '../../../src/client/cluster-client.ts'
import { ApiError } from '../../../src/client/errors.ts'
import type { Committed, TxnCondition } from '../../../src/client/keys/changes.ts'
import type { Keys } from '../../../src/client/keys/keys.ts'
import { withRetry } from '../../../src/client/with-retry.ts'
import { shapeKey } from '../../../src/document/shape.ts'
import { printable } from '../../../src/platform/printable.ts'
import { commandLine } from '../../../src/platform/shell-words.ts'
import { ROLLOUTS_DIR } from '../../../src/rollout/records.ts'
import { progressText, type RolloutStatus } from '../../../src/rollout/status.ts'
import { EXIT, formatError, printNotice } from '../cli/exit.ts'
import { parseTimeUpToDayMs } from '../cli/go-values.ts'
import { printHint } from '../cli/hints.ts'
import { parseGroupName, WHAT_IS_A_COPY } from './group-name.ts'
import { EXIT_ROLLOUT_FAILED, historyCommand, isConflict, printLines } from './shared.ts'

export interface RolloutWaitFlags {
  readonly wait?: boolean
  readonly revertOnFailure?: boolean
  readonly group?: string
  /** Milliseconds. */
  readonly waitTimeout?: number
  /** False with `--no-values`, which keeps the values of keys out of the output. */
  readonly values: boolean
}

const WAIT_MS_DEFAULT = 30 * 60_000
const REVERT_MS_MAX = 30_000

export function addWaitOptions(command: Command): Command {
  return command
    .option('--wait', 'wait until the change is rolled out, and fail if the rollout stops')
    .option('--group <NAME>', 'wait for this group only, and fail if it has no copy', parseGroupName)
    .option('--wait-timeout <DURATION>', 'like --wait, with this timeout (default: 30m)', parseTimeUpToDayMs)
}

export class RolloutWait {
  readonly isEnabled: boolean
  readonly #client: ClusterClient
  readonly #flags: RolloutWaitFlags
  readonly #lastLineByCohort = new Map<string, string>()

  constructor(client: ClusterClient, flags: RolloutWaitFlags) {
    this.isEnabled = [flags.wait, flags.revertOnFailure, flags.group, flags.waitTimeout].some(
      (flag) => flag !== undefined,
    )
    this.#client = client
    this.#flags = flags
  }

  /**
   * Waits until no other rollout is in progress. @returns the conditions for the write, or undefined on timeout. @throws Error if the user
   * lacks permission to follow the rollout.
   */
  async waitBeforeWrite(comparison: Comparison): Promise<readonly TxnCondition[] | undefined> {
    const options = this.#progressOptions(() => 'waiting for another rollout to end')
    try {
      return await awaitOtherRollouts(this.#client, changeOf(comparison), options)
    } catch (error) {
      if (!options.signal.aborted) throw explainPermissionError(error, this.#flags, 'Nothing was written')
      return void printNotice(
        'another rollout has not ended within --wait-timeout, so nothing was written; see muster rollout status',
      )
    }
  }

  /** Waits for the rollout of the change. @returns the exit status. */
  waitAfterWrite(comparison: Comparison, result: AppliedTxn | undefined): Promise<number> {
    if (result === undefined) return this.#waitForOutcome({ prefix: comparison.desired.prefix })
    return this.#waitForOutcome({
      ...changeOf(comparison),
      indexRange: { first: result.index - result.keys.length + 1, last: result.index },
      isReplaced: () => isReplaced(this.#client, comparison),
    })
  }

  /** Waits for the rollout of a revert. There is no wait before a revert, because it may be urgent. @returns the exit status. */
  waitAfterRevert({ index, events }: Committed): Promise<number> {
    return this.#waitForOutcome({
      prefix: '/',
      keys: events.flatMap(({ node }) => node.key ?? []),
      indexRange: { first: index - events.length + 1, last: index },
      isReplaced: () => isOverwritten(this.#client, index),
    })
  }

  /** Waits for the rollout of the last change below each path. @returns the exit status. */
  async waitWithoutWrite(paths: readonly string[]): Promise<number> {
    for (const prefix of paths) {
      const exitStatus = await this.#waitForOutcome({ prefix })
      if (exitStatus !== EXIT.done) return exitStatus
    }
    return EXIT.done
  }

  async #waitForOutcome(applied: AppliedChange): Promise<number> {
    if (!this.isEnabled) return EXIT.done
    const client = this.#client
    let losses: ReadonlyMap<string, CopyChange> = new Map()
    const findLost: ProgressOptions['findLost'] = async (cohorts, isAffected) => {
      losses = await findLostGroups(client, cohorts, isAffected)
      return [...losses.keys()]
    }
    const outcome = await awaitOutcome(client, applied, { ...this.#progressOptions(progressText), findLost }).catch(
      (error: unknown) => {
        throw explainPermissionError(error, this.#flags, 'The change is in the store')
      },
    )
    const loss = outcome.kind === 'noParticipants' ? losses.get(outcome.group) : undefined
    const problem = loss === undefined ? reportOutcome(outcome, applied, this.#flags) : lostGroupText(loss, this.#flags)
    if (problem === undefined) return EXIT.done
    printNotice(problem)
    if (outcome.kind !== 'failed') return EXIT_ROLLOUT_FAILED
    if (this.#flags.revertOnFailure === true) await revertChange(client, applied, outcome.group)
    else printHint(`the change is still in the store: muster rollout status ${outcome.group} shows how to take it back`)
    return EXIT_ROLLOUT_FAILED
  }

  /** Each wait gets the full timeout. Otherwise a change could be written with no time left to revert it. */
  #progressOptions(textOf: (status: RolloutStatus) => string): ProgressOptions {
    const { group, waitTimeout = WAIT_MS_DEFAULT } = this.#flags
    const onStatus = (cohort: string, status: RolloutStatus): void => {
      const line = printable(`${status.group}: ${textOf(status)}`)
      if (this.#lastLineByCohort.get(cohort) !== line) printLines([line])
      this.#lastLineByCohort.set(cohort, line)
    }
    return { group, onStatus, signal: AbortSignal.timeout(Math.ceil(Math.min(waitTimeout, DURATION_MS_MAX))) }
  }
}

function changeOf({ desired, plan }: Comparison): PendingConfigChange {
  const differences = plan.lacksOnlyShape ? [] : plan.differences
  const keys = differences.map(({ key, kind, after }) =>
    kind === 'changed' && after === undefined ? shapeKey(key) : key,
  )
  return { prefix: desired.prefix, keys }
}

async function isReplaced(client: Keys, { desired, prune, plan }: Comparison): Promise<boolean> {
  const written = new Set(plan.changes.map(({ key }) => key))
  try {
    const currentPlan = (await compare(client, desired, prune)).plan
    if (written.size === 0) return currentPlan.differences.length > 0
    return currentPlan.changes.some(
      (change) => written.has(change.key) && (change.action === 'delete' || change.ttl === undefined),
    )
  } catch (error) {
    if (error instanceof ConfigError) return true
    throw error
  }
}

/** A member refuses to plan the revert of a change whose keys have changed since. */
async function isOverwritten(client: Keys, index: number): Promise<boolean> {
  try {
    await client.planRevert(index)
    return false
  } catch (error) {
    if (isConflict(error)) return true
    throw error
  }
}

function explainPermissionError(error: unknown, { group }: RolloutWaitFlags, writeStatusText: string): unknown {
  if (!(error instanceof ApiError && error.status === 401)) return error
  const paths =
    group === undefined
      ? `${ROLLOUTS_DIR}/*, or ${ROLLOUTS_DIR}/NAME/* with --group NAME`
      : `${ROLLOUTS_DIR}/${group}/*`
  return new Error(`cannot follow the rollout: the user has to read ${paths}. ${writeStatusText}`)
}

/** Prints a successful outcome and returns undefined. For any other outcome, returns the error message. */
function reportOutcome(
  outcome: WaitOutcome,
  { prefix }: AppliedChange,
  { group, values }: RolloutWaitFlags,
): string | undefined {
  switch (outcome.kind) {
    case 'done':
      return void printLines(['The rollout is complete.'])
    case 'keysNotFollowed':
      return void printLines(['No copy follows the keys that have changed.'])
    case 'prefixNotFollowed':
      if (group !== undefined) return `no copy of ${group} is listening to ${prefix}`
      return void printLines([`No copy is listening to ${prefix}: ${WHAT_IS_A_COPY}.`])
    case 'timeout':
      return 'the rollout has not ended within --wait-timeout, and goes on; see muster rollout status'
    case 'replaced':
      return `a later change has replaced this one before it reached all of ${outcome.group}; see muster rollout status`
    case 'noParticipants':
      return `all copies of ${outcome.group} have ended during the rollout`
    case 'blocked':
    case 'failed': {
      const { copy, reason } = outcome.failure
      const suffix = outcome.kind === 'blocked' ? '. This change may not be the cause, so it stays in the store' : ''
      return `the rollout of ${outcome.group} has stopped at ${copy}: ${reasonText(reason, values)}${suffix}`
    }
  }
}

function lostGroupText({ reason, ...loss }: CopyChange, { values }: RolloutWaitFlags): string {
  const group = loss.service
  const last = lossText({ ...loss, reason: reason && reasonText(reason, values) }, Date.now())
  const retire = commandLine(['muster', 'rm', '--recursive', `${ROLLOUTS_DIR}/${group}`])
  return `the change is in the store, but no copy of ${group} is left to take it. ${last}. Start or reconnect the copies; if the group is retired, run ${retire}`
}

/** The text after the colon is a check's output, which may quote values from the file. */
function reasonText(reason: string, showsValues: boolean): string {
  return showsValues ? reason : reason.replace(/: .*/s, '; muster rollout status says more')
}

async function revertChange(client: Keys, { prefix, indexRange }: AppliedChange, group: string): Promise<void> {
  const index = indexRange?.last
  if (index === undefined)
    return printNotice(`this run knows of no change of its own to take back; see ${historyCommand(prefix)}`)
  try {
    // Retrying is safe. A second revert is refused, because the keys no longer have the values that the change wrote.
    const note = `revert of ${index}: the rollout of ${group} failed`
    await withRetry(() => client.revert(index, { note }), AbortSignal.timeout(REVERT_MS_MAX))
    printLines([`Took back the change at index ${index}.`])
  } catch (error) {
    printNotice(`could not take the change back; see ${historyCommand(prefix)}: ${formatError(error as Error)}`)
  }
}
