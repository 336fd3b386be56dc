/**
 * The two waits of `muster apply --wait`: for other rollouts before it writes, and for its own rollout afterwards. Both only read.
 *
 * This file finds the cohorts that a change affects. A cohort consists of the participants (agents) of a rollout group that follow the same
 * paths. `src/rollout/outcome.ts` decides which change caused a failure.
 */

import type { ClusterClient } from '../../client/cluster-client.ts'
import type { TxnCondition } from '../../client/keys/changes.ts'
import type { Keys } from '../../client/keys/keys.ts'
import { newestChange } from '../../client/keys/newest-change.ts'
import { eventIndexOf } from '../../client/watch/watch.ts'
import { withRetry } from '../../client/with-retry.ts'
import { isWithin } from '../../document/node.ts'
import { pause } from '../../platform/backoff.ts'
import { failureIn } from '../../rollout/failure.ts'
import { hasReadUpTo, type IndexRange, outcomeIn } from '../../rollout/outcome.ts'
import { isInProgress } from '../../rollout/queue.ts'
import {
  type Cohort,
  groupOf,
  otherCohorts,
  type RolloutFailure,
  type RolloutState,
  SEEN_SENTINEL,
} from '../../rollout/records.ts'
import { type RolloutStatus, statusOf } from '../../rollout/status.ts'
import { checkFreshness } from './freshness.ts'
import { readCohorts } from './version-reader.ts'

/** Each poll lists all reports, so a large group is polled less often. */
const POLL_MS = { min: 200, perParticipant: 1, beforeWriting: 1_000 } as const
/** How long to wait for a coordinator that has not noticed an earlier change. A dead coordinator is replaced sooner than this. */
const BEHIND_MS_MAX = 20_000
/**
 * How long a group must stay blocked or without participants before the wait ends. The pipeline that blocked it may be about to revert, and
 * a single participant may be restarting.
 */
const BLOCKED_GRACE_MS = 5_000

export interface PendingConfigChange {
  readonly prefix: string
  /**
   * The keys whose content changes. If only a type or an order changes, this has the shape key, which records those. If undefined, no key
   * changes, and the wait is for the last change below the prefix.
   */
  readonly keys?: readonly string[]
}

export interface AppliedChange extends PendingConfigChange {
  /** The store indexes of the change, or undefined if they are unknown. */
  readonly indexRange?: IndexRange | undefined
  /** Whether another write has replaced one of the keys since. */
  readonly isReplaced?: () => Promise<boolean>
}

export type WaitOutcome =
  /** `prefixNotFollowed`: no participant follows the prefix. `keysNotFollowed`: some do, but none follows the keys that have changed. */
  | { readonly kind: 'done' | 'prefixNotFollowed' | 'keysNotFollowed' | 'timeout' }
  | { readonly kind: 'replaced' | 'noParticipants'; readonly group: string }
  | { readonly kind: 'failed' | 'blocked'; readonly group: string; readonly failure: RolloutFailure }

export interface ProgressOptions {
  /** Undefined waits for all groups. */
  readonly group: string | undefined
  /** Ends the wait. */
  readonly signal: AbortSignal
  readonly onStatus: (cohort: string, status: RolloutStatus) => void
  /** Names the affected groups whose participants have all crashed or are cut off. They are awaited like those that report. */
  readonly findLost?: (all: readonly Cohort[], isAffected: (cohort: Cohort) => boolean) => Promise<readonly string[]>
}

/**
 * Waits until no other change is being rolled out to the same participants, so that a failure has only one cause.
 * @returns transaction conditions that hold until another change is made. @throws ClientError that is not retriable; the signal's reason.
 */
export async function awaitOtherRollouts(
  client: ClusterClient,
  change: PendingConfigChange,
  options: ProgressOptions,
): Promise<readonly TxnCondition[]> {
  const { group, signal, onStatus } = options
  let busyMs = performance.now()
  for (let wasBusy = false; ; await pause(POLL_MS.beforeWriting, signal)) {
    const all = await withRetry(() => readCohorts(client, group, signal), signal)
    const affected = all.filter((cohort) => cohort.reports.size > 0 && affects(change, cohort))
    const busy = affected.filter((cohort) => isInProgress(cohort, otherCohorts(cohort, all)))
    for (const cohort of busy) onStatus(cohort.directory, statusOf(cohort) as RolloutStatus)
    // Give the pipeline whose change has just failed a moment to revert it.
    const hasJustFailed = wasBusy && affected.some(failureIn)
    wasBusy = busy.length > 0
    if (wasBusy) busyMs = performance.now()
    if (wasBusy || hasJustFailed) continue
    const checked = await withRetry(() => checkFreshness(client, affected, signal), signal)
    if (checked.every(({ seenIndex }) => seenIndex >= 0) || performance.now() > busyMs + BEHIND_MS_MAX)
      return checked.flatMap(({ guards }) => guards)
  }
}

/** @throws ClientError that is not retriable. */
export async function awaitOutcome(
  client: Keys,
  applied: AppliedChange,
  options: ProgressOptions,
): Promise<WaitOutcome> {
  const { signal } = options
  try {
    const all = await withRetry(() => readCohorts(client, options.group, signal), signal)
    const following = all.filter((cohort) => cohort.reports.size > 0 && affects({ prefix: applied.prefix }, cohort))
    const isAffected = (cohort: Cohort): boolean => affects(applied, cohort)
    const lost = await withRetry(async () => options.findLost?.(all, isAffected), signal)
    const affectedGroups = new Set(
      following
        .filter(isAffected)
        .map(groupOf)
        .concat(lost ?? []),
    )
    if (affectedGroups.size === 0) return { kind: following.length === 0 ? 'prefixNotFollowed' : 'keysNotFollowed' }
    // A group whose only participant is restarting may come back during the wait.
    const groups = new Set(all.filter(isAffected).map(groupOf))
    const watched = [...groups].map(
      (group) => new GroupProgress(client, group, applied, options, affectedGroups.has(group)),
    )
    const unfinished = new Set(watched)
    for (;;) {
      const blockers: WaitOutcome[] = []
      for (const progress of watched) {
        const outcome = await withRetry(() => progress.poll(), signal)
        if (outcome?.kind === 'failed' || outcome?.kind === 'replaced') return outcome
        if (outcome?.kind === 'done') unfinished.delete(progress)
        else if (outcome !== undefined) blockers.push(outcome)
      }
      // A blocked group does not end the wait for another group that may still refuse the change.
      if (blockers.length === unfinished.size)
        return blockers.find(({ kind }) => kind !== 'prefixNotFollowed') ?? { kind: 'done' }
      const participantCount = watched.reduce((sum, progress) => sum + progress.participantCount, 0)
      await pause(POLL_MS.min + POLL_MS.perParticipant * participantCount, signal)
    }
  } catch (error) {
    if (signal.aborted) return { kind: 'timeout' }
    throw error
  }
}

class GroupProgress {
  participantCount = 0
  readonly #client: Keys
  readonly #group: string
  readonly #applied: AppliedChange
  readonly #options: ProgressOptions
  /** The index of the last change below the prefix that each cohort follows. Used if the change's own indexes are unknown. */
  readonly #lastChanges = new Map<string, number>()
  /** The index of the newest target that is known to contain the change. */
  #checkedIndex = 0
  #hadParticipants: boolean
  #wasDone = false
  #unblockedAtMs = performance.now()

  constructor(client: Keys, group: string, applied: AppliedChange, options: ProgressOptions, hadParticipants: boolean) {
    this.#hadParticipants = hadParticipants
    this.#client = client
    this.#group = group
    this.#applied = applied
    this.#options = options
  }

  /** Returns undefined while the rollout is in progress. */
  async poll(): Promise<WaitOutcome | undefined> {
    const group = this.#group
    const { signal, onStatus } = this.#options
    const { indexRange, isReplaced } = this.#applied
    const all = await readCohorts(this.#client, group, signal)
    const cohorts = all.filter(
      (cohort) => affects(this.#applied, cohort) && (indexRange !== undefined || cohort.reports.size > 0),
    )
    this.participantCount = all.reduce((sum, { reports }) => sum + reports.size, 0)
    const outcome = outcomeIn(cohorts, indexRange)
    // A group that was done can still refuse the change, if participants start that follow more of its keys.
    if (this.#wasDone && outcome?.kind !== 'failed') return { kind: 'done' }
    for (const cohort of cohorts.filter(({ reports }) => reports.size > 0)) {
      if (hasReadUpTo(cohort, indexRange?.first ?? (await this.#lastChange(cohort))))
        onStatus(cohort.directory, statusOf(cohort, otherCohorts(cohort, all)) as RolloutStatus)
      else if (indexRange === undefined && cohort.seenIndex !== SEEN_SENTINEL.full) return undefined
    }
    this.#hadParticipants ||= outcome?.kind !== 'noParticipants'
    if (!this.#hadParticipants) return { kind: 'prefixNotFollowed' }
    const index = Math.max(...cohorts.map(({ state }) => state?.target.index ?? 0))
    if (index > this.#checkedIndex || outcome?.kind === 'done' || outcome?.kind === 'failed') {
      if ((await isReplaced?.()) === true) return { kind: 'replaced', group }
      this.#checkedIndex = index
    }
    this.#wasDone = outcome?.kind === 'done'
    if (outcome?.kind !== 'blocked' && outcome?.kind !== 'noParticipants') this.#unblockedAtMs = performance.now()
    else if (performance.now() < this.#unblockedAtMs + BLOCKED_GRACE_MS) return undefined
    return outcome?.kind === 'done' ? outcome : outcome && { ...outcome, group }
  }

  async #lastChange({ directory, state }: Cohort): Promise<number> {
    if (state !== undefined && !this.#lastChanges.has(directory)) {
      let index = 0
      for (const path of sharedPaths(state, this.#applied)) {
        const event = await newestChange(this.#client, path, { except: state.live, signal: this.#options.signal })
        if (event !== undefined && followsKey(state, event.node.key ?? '/', this.#applied))
          index = Math.max(index, eventIndexOf(event))
      }
      this.#lastChanges.set(directory, index)
    }
    return this.#lastChanges.get(directory) ?? 0
  }
}

function affects(change: PendingConfigChange, { state }: Cohort): boolean {
  return (
    state !== undefined &&
    (change.keys?.some((key) => followsKey(state, key, change)) ?? sharedPaths(state, change).length > 0)
  )
}

function sharedPaths({ paths }: RolloutState, { prefix }: PendingConfigChange): readonly string[] {
  return paths.some((path) => isWithin(path, prefix)) ? [prefix] : paths.filter((path) => isWithin(prefix, path))
}

/** A followed path includes a hidden key only if a shape at or above that path names the key. */
function followsKey({ paths, live }: RolloutState, key: string, { prefix }: PendingConfigChange): boolean {
  const isFollowedBy = (path: string): boolean =>
    isWithin(path, key) && (isWithin(prefix, path) || !key.includes('/_', path.length - 1))
  return paths.some(isFollowedBy) && !live.some((path) => isWithin(path, key))
}
