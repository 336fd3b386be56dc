/**
 * The two waits of `muster apply --wait`: for other rollouts before it writes, and for its own afterwards. Both only read.
 *
 * Owns: which lanes a change concerns. Leaves to others: whose fault a failure is (`src/rollout/outcome.ts`).
 */

import type { ClusterClient } from '../../client/cluster-client.ts'
import type { TxnCondition } from '../../client/keys/changes.ts'
import type { Keys } from '../../client/keys/keys.ts'
import { newestChange } from '../../client/keys/newest-change.ts'
import { indexOf } from '../../client/watch/watch.ts'
import { isWithin } from '../../document/node.ts'
import { pause } from '../../platform/backoff.ts'
import { failureIn, isInProgress } from '../../rollout/decide.ts'
import { hasSeen, type IndexRange, outcomeIn } from '../../rollout/outcome.ts'
import {
  type Cohort,
  groupOf,
  otherCohorts,
  type RolloutFailure,
  type RolloutState,
  SEEN,
} from '../../rollout/records.ts'
import { type RolloutStatus, statusOf } from '../../rollout/status.ts'
import { readLanes } from './archive.ts'
import { checkLane } from './freshness.ts'
import { withRetry } from './with-retry.ts'

/** Each look lists all reports, so a large group is looked at less often. */
const LOOK_MS = { min: 200, perCopy: 1, beforeWriting: 1_000 } as const
/** How long to wait for a lead that has not noticed an earlier change. A dead one is replaced sooner. */
const BEHIND_MS_MAX = 20_000
/** An obstacle has to last so long. The pipeline that caused it may be about to revert, and a lone copy may be restarting. */
const OBSTACLE_MS = 5_000

export interface Change {
  readonly prefix: string
  /** The keys whose content changes. Where only a type or an order does, that is the key of a shape. Undefined: none does, and the last change of the prefix is meant. */
  readonly keys?: readonly string[]
}

export interface Applied extends Change {
  /** Undefined: it is not known. */
  readonly span?: IndexRange | undefined
  /** Whether somebody has overwritten one of the keys since. */
  readonly isReplaced?: () => Promise<boolean>
}

export type Outcome =
  /** `unheard`: no copy follows the prefix. `untouched`: some do, but not the keys that have changed. */
  | { readonly kind: 'done' | 'unheard' | 'untouched' | 'timeout' }
  | { readonly kind: 'replaced' | 'deserted'; readonly group: string }
  | { readonly kind: 'failed' | 'blocked'; readonly group: string; readonly failure: RolloutFailure }

export interface ProgressOptions {
  /** Undefined: all. */
  readonly group: string | undefined
  /** Ends the wait. */
  readonly signal: AbortSignal
  readonly onStatus: (lane: string, status: RolloutStatus) => void
}

/**
 * Until no other change is on its way to the same copies, so that a failure has one cause.
 * @returns conditions that hold while that stays so. @throws ClientError that asking again will not change; the signal's reason.
 */
export async function awaitQuiet(
  client: ClusterClient,
  change: Change,
  options: ProgressOptions,
): Promise<readonly TxnCondition[]> {
  const { group, signal, onStatus } = options
  let busyMs = performance.now()
  for (let wasBusy = false; ; await pause(LOOK_MS.beforeWriting, signal)) {
    const all = await withRetry(() => readLanes(client, group, signal), signal)
    const concerned = all.filter((lane) => lane.reports.size > 0 && concerns(change, lane))
    const busy = concerned.filter((lane) => isInProgress(lane, otherCohorts(lane, all)))
    for (const lane of busy) onStatus(lane.directory, statusOf(lane) as RolloutStatus)
    // The pipeline whose change has just failed gets a moment to take it back.
    const hasJustFailed = wasBusy && concerned.some(failureIn)
    wasBusy = busy.length > 0
    if (wasBusy) busyMs = performance.now()
    if (wasBusy || hasJustFailed) continue
    const checked = await Promise.all(concerned.map((lane) => withRetry(() => checkLane(client, lane, signal), signal)))
    if (checked.every(({ seen }) => seen >= 0) || performance.now() > busyMs + BEHIND_MS_MAX)
      return checked.flatMap(({ guards }) => guards)
  }
}

/** @throws ClientError that asking again will not change. */
export async function awaitOutcome(client: Keys, applied: Applied, options: ProgressOptions): Promise<Outcome> {
  const { signal } = options
  try {
    const all = await withRetry(() => readLanes(client, options.group, signal), signal)
    const listening = all.filter((lane) => lane.reports.size > 0 && concerns({ prefix: applied.prefix }, lane))
    const heard = new Set(listening.filter((lane) => concerns(applied, lane)).map(groupOf))
    if (heard.size === 0) return { kind: listening.length === 0 ? 'unheard' : 'untouched' }
    // A group whose only copy is restarting may come back during the wait.
    const groups = new Set(all.filter((lane) => concerns(applied, lane)).map(groupOf))
    const watched = [...groups].map((group) => new GroupProgress(client, group, applied, options, heard.has(group)))
    const open = new Set(watched)
    for (;;) {
      const obstacles: Outcome[] = []
      for (const progress of watched) {
        const outcome = await withRetry(() => progress.look(), signal)
        if (outcome?.kind === 'failed' || outcome?.kind === 'replaced') return outcome
        if (outcome?.kind === 'done') open.delete(progress)
        else if (outcome !== undefined) obstacles.push(outcome)
      }
      // A group that is blocked does not end the wait for one that may yet refuse the change.
      if (obstacles.length === open.size) return obstacles.find(({ kind }) => kind !== 'unheard') ?? { kind: 'done' }
      await pause(
        watched.reduce<number>((ms, { copies }) => ms + LOOK_MS.perCopy * copies, LOOK_MS.min),
        signal,
      )
    }
  } catch (error) {
    if (signal.aborted) return { kind: 'timeout' }
    throw error
  }
}

class GroupProgress {
  copies = 0
  readonly #client: Keys
  readonly #group: string
  readonly #applied: Applied
  readonly #options: ProgressOptions
  /** Without a span: the last change of the prefix that each lane follows. */
  readonly #lastChanges = new Map<string, number>()
  /** The newest target that is known to contain the change. */
  #checkedIndex = 0
  #wasHeard: boolean
  #wasDone = false
  #movingMs = performance.now()

  constructor(client: Keys, group: string, applied: Applied, options: ProgressOptions, wasHeard: boolean) {
    this.#wasHeard = wasHeard
    this.#client = client
    this.#group = group
    this.#applied = applied
    this.#options = options
  }

  /** Undefined: it is on its way. */
  async look(): Promise<Outcome | undefined> {
    const group = this.#group
    const { signal, onStatus } = this.#options
    const { span, isReplaced } = this.#applied
    const all = await readLanes(this.#client, group, signal)
    const lanes = all.filter((lane) => concerns(this.#applied, lane) && (span !== undefined || lane.reports.size > 0))
    this.copies = all.reduce((sum, { reports }) => sum + reports.size, 0)
    const outcome = outcomeIn(lanes, span)
    // A group that was done can still refuse the change, if copies start that follow more of its keys.
    if (this.#wasDone && outcome?.kind !== 'failed') return { kind: 'done' }
    for (const lane of lanes.filter(({ reports }) => reports.size > 0)) {
      if (hasSeen(lane, span?.first ?? (await this.#lastChange(lane))))
        onStatus(lane.directory, statusOf(lane, otherCohorts(lane, all)) as RolloutStatus)
      else if (span === undefined && lane.seen !== SEEN.full) return undefined
    }
    this.#wasHeard ||= outcome?.kind !== 'deserted'
    if (!this.#wasHeard) return { kind: 'unheard' }
    const index = Math.max(...lanes.map(({ state }) => state?.target.index ?? 0))
    if (index > this.#checkedIndex || outcome?.kind === 'done' || outcome?.kind === 'failed') {
      if ((await isReplaced?.()) === true) return { kind: 'replaced', group }
      this.#checkedIndex = index
    }
    this.#wasDone = outcome?.kind === 'done'
    if (outcome?.kind !== 'blocked' && outcome?.kind !== 'deserted') this.#movingMs = performance.now()
    else if (performance.now() < this.#movingMs + OBSTACLE_MS) return undefined
    return outcome?.kind === 'done' ? outcome : outcome && { ...outcome, group }
  }

  async #lastChange({ directory, state }: Cohort): Promise<number> {
    if (state !== undefined && !this.#lastChanges.has(directory)) {
      let index = 0
      for (const path of sharedPaths(state, this.#applied)) {
        const event = await newestChange(this.#client, path, { except: state.live, signal: this.#options.signal })
        if (event !== undefined && hears(state, event.node.key ?? '/', this.#applied))
          index = Math.max(index, indexOf(event))
      }
      this.#lastChanges.set(directory, index)
    }
    return this.#lastChanges.get(directory) ?? 0
  }
}

function concerns(change: Change, { state }: Cohort): boolean {
  return (
    state !== undefined &&
    (change.keys?.some((key) => hears(state, key, change)) ?? sharedPaths(state, change).length > 0)
  )
}

function sharedPaths({ paths }: RolloutState, { prefix }: Change): readonly string[] {
  return paths.some((path) => isWithin(path, prefix)) ? [prefix] : paths.filter((path) => isWithin(prefix, path))
}

/** A path hears of hidden keys only if a shape at it or above it names them. */
function hears({ paths, live }: RolloutState, key: string, { prefix }: Change): boolean {
  const isHeard = (path: string): boolean =>
    isWithin(path, key) && (isWithin(prefix, path) || !key.includes('/_', path.length - 1))
  return paths.some(isHeard) && !live.some((path) => isWithin(path, key))
}
