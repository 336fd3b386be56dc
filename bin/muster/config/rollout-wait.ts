/** `--wait` of `muster apply` and `muster revert`: its options, its lines of progress, and its exit status. */
import type { Command } from 'commander'
import { type AppliedTxn, type Comparison, compare } from '../../../src/agents/apply/apply.ts'
import { ConfigError } from '../../../src/agents/apply/errors.ts'
import { DURATION_MS_MAX } from '../../../src/agents/render/duration.ts'
import {
  type AppliedChange,
  awaitOtherRollouts,
  awaitOutcome,
  type PlannedChange,
  type ProgressOptions,
  type WaitOutcome,
} from '../../../src/agents/rollout/progress.ts'
import { withRetry } from '../../../src/agents/rollout/with-retry.ts'
import type { ClusterClient } from '../../../src/client/cluster-client.ts'
import { ApiError } from '../../../src/client/errors.ts'
import type { Committed, TxnCondition } from '../../../src/client/keys/changes.ts'
import type { Keys } from '../../../src/client/keys/keys.ts'
import { shapeKey } from '../../../src/document/shape.ts'
import { printable } from '../../../src/platform/printable.ts'
import { ROLLOUTS_DIR } from '../../../src/rollout/records.ts'
import { progressText, type RolloutStatus } from '../../../src/rollout/status.ts'
import { EXIT, failureText, say } from '../cli/exit.ts'
import { spanMs } from '../cli/go-values.ts'
import { groupName } from './group-name.ts'
import { historyCommand, isConflict, print, ROLLOUT_FAILED } from './run.ts'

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

export function addWaitOptions(command: Command): Command {
  return command
    .option('--wait', 'wait until the change is rolled out, and fail if the rollout stops')
    .option('--group <NAME>', 'wait for this group only, and fail if it has no copy', groupName)
    .option('--wait-timeout <DURATION>', 'like --wait, with this timeout (default: 30m)', spanMs)
}

export class RolloutWait {
  readonly isWanted: boolean
  readonly #client: ClusterClient
  readonly #flags: WaitFlags
  readonly #said = new Map<string, string>()

  constructor(client: ClusterClient, flags: WaitFlags) {
    this.isWanted = [flags.wait, flags.revertOnFailure, flags.group, flags.waitTimeout].some(
      (flag) => flag !== undefined,
    )
    this.#client = client
    this.#flags = flags
  }

  /** @returns conditions for the write. Undefined: the time is up. @throws Error if the user could not follow the rollout. */
  async before(comparison: Comparison): Promise<readonly TxnCondition[] | undefined> {
    const options = this.#options(() => 'waiting for another rollout to end')
    try {
      return await awaitOtherRollouts(this.#client, changeOf(comparison), options)
    } catch (error) {
      if (!options.signal.aborted) throw withRights(error, this.#flags, 'Nothing was written')
      return void say(
        'another rollout has not ended within --wait-timeout, so nothing was written; see muster rollout status',
      )
    }
  }

  /** @returns the exit status. */
  after(comparison: Comparison, made: AppliedTxn | undefined): Promise<number> {
    if (made === undefined) return this.#follow({ prefix: comparison.wanted.prefix })
    return this.#follow({
      ...changeOf(comparison),
      span: { first: made.index - made.keys.length + 1, last: made.index },
      isReplaced: () => isReplaced(this.#client, comparison),
    })
  }

  /** A revert may be urgent, so it has no wait before it. @returns the exit status. */
  afterRevert({ index, events }: Committed): Promise<number> {
    return this.#follow({
      prefix: '/',
      keys: events.flatMap(({ node }) => node.key ?? []),
      span: { first: index - events.length + 1, last: index },
      isReplaced: () => isOverwritten(this.#client, index),
    })
  }

  async #follow(applied: AppliedChange): Promise<number> {
    if (!this.isWanted) return EXIT.done
    const client = this.#client
    const outcome = await awaitOutcome(client, applied, this.#options(progressText)).catch((error: unknown) => {
      throw withRights(error, this.#flags, 'The change is in the store')
    })
    const problem = problemOf(outcome, applied, this.#flags)
    if (problem === undefined) return EXIT.done
    say(problem)
    if (outcome.kind === 'failed' && this.#flags.revertOnFailure === true)
      await takeBack(client, applied, outcome.group)
    return ROLLOUT_FAILED
  }

  /** Each wait has the whole timeout, so that a change is not written when no time is left to take it back. */
  #options(textOf: (status: RolloutStatus) => string): ProgressOptions {
    const { group, waitTimeout = WAIT_MS_DEFAULT } = this.#flags
    const onStatus = (lane: string, status: RolloutStatus): void => {
      const line = printable(`${status.group}: ${textOf(status)}`)
      if (this.#said.get(lane) !== line) print([line])
      this.#said.set(lane, line)
    }
    return { group, onStatus, signal: AbortSignal.timeout(Math.ceil(Math.min(waitTimeout, DURATION_MS_MAX))) }
  }
}

function changeOf({ wanted, plan }: Comparison): PlannedChange {
  const differences = plan.lacksOnlyShape ? [] : plan.differences
  const keys = differences.map(({ key, kind, after }) =>
    kind === 'changed' && after === undefined ? shapeKey(key) : key,
  )
  return { prefix: wanted.prefix, keys }
}

async function isReplaced(client: Keys, { wanted, prune, plan }: Comparison): Promise<boolean> {
  const written = new Set(plan.changes.map(({ key }) => key))
  try {
    const now = (await compare(client, wanted, prune)).plan
    if (written.size === 0) return now.differences.length > 0
    return now.changes.some(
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

function withRights(error: unknown, { group }: WaitFlags, result: string): unknown {
  if (!(error instanceof ApiError && error.status === 401)) return error
  const paths =
    group === undefined
      ? `${ROLLOUTS_DIR}/*, or ${ROLLOUTS_DIR}/NAME/* with --group NAME`
      : `${ROLLOUTS_DIR}/${group}/*`
  return new Error(`cannot follow the rollout: the user has to read ${paths}. ${result}`)
}

/** Prints a good outcome. */
function problemOf(outcome: WaitOutcome, { prefix }: AppliedChange, { group, values }: WaitFlags): string | undefined {
  switch (outcome.kind) {
    case 'done':
      return void print(['The rollout is complete.'])
    case 'untouched':
      return void print(['No copy follows the keys that have changed.'])
    case 'unheard':
      if (group !== undefined) return `no copy of ${group} is listening to ${prefix}`
      return void print([
        `No copy is listening to ${prefix}: only muster run, and muster render or muster env with --group, report back.`,
      ])
    case 'timeout':
      return 'the rollout has not ended within --wait-timeout, and goes on; see muster rollout status'
    case 'replaced':
      return `a later change has replaced this one before it reached all of ${outcome.group}; see muster rollout status`
    case 'deserted':
      return `all copies of ${outcome.group} have ended during the rollout`
    case 'blocked':
    case 'failed': {
      const { copy, reason } = outcome.failure
      // Behind the colon a check may quote the file.
      const shown = values ? reason : reason.replace(/: .*/s, '; muster rollout status says more')
      const stays = outcome.kind === 'blocked' ? '. This change may not be the cause, so it stays in the store' : ''
      return `the rollout of ${outcome.group} has stopped at ${copy}: ${shown}${stays}`
    }
  }
}

async function takeBack(client: Keys, { prefix, span }: AppliedChange, group: string): Promise<void> {
  const index = span?.last
  if (index === undefined)
    return say(`this run knows of no change of its own to take back; see ${historyCommand(prefix)}`)
  try {
    // Sending it again is safe: the second time the keys are no longer what the change left.
    const note = `revert of ${index}: the rollout of ${group} failed`
    await withRetry(() => client.revert(index, { note }), AbortSignal.timeout(REVERT_MS_MAX))
    print([`Took back the change at index ${index}.`])
  } catch (error) {
    say(`could not take the change back; see ${historyCommand(prefix)}: ${failureText(error as Error)}`)
  }
}
