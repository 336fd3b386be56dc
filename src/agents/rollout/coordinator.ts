/** Feeds `CoordinatorMachine` with the keys of the group, and commits its decisions. It runs in one participant of each cohort. */

import { ErrorCode } from '../../api.ts'
import { ApiError, isStoreFull } from '../../client/errors.ts'
import { newestChange } from '../../client/keys/newest-change.ts'
import { eventIndexOf } from '../../client/watch/watch.ts'
import { parentOf } from '../../document/node.ts'
import { CoordinatorMachine } from '../../rollout/coordinator.ts'
import { versionsOf } from '../../rollout/failure.ts'
import { fixedChange, type NewestVersion, needsNewRound, planRound, type RoundView } from '../../rollout/new-round.ts'
import {
  type ChangeInfo,
  type Cohort,
  cohortKeysOf,
  isConfirmed,
  RECORD_TTL_SECONDS,
  type RolloutState,
  SEEN_SENTINEL,
} from '../../rollout/records.ts'
import { settingsToWrites, type VersionSettings } from '../../rollout/settings.ts'
import { ifStateUnchanged, nextRound, type RolloutTxn, type RolloutWrite, writeState } from '../../rollout/writes.ts'
import { CohortLoop } from './cohort-loop.ts'
import { isChangeStored } from './freshness.ts'
import type { ParticipantOptions } from './ports.ts'
import { loadCohort, type StoredCohort } from './version-reader.ts'

const PARTS_MAX = 4096
/** The key `seen` is padded to a fixed length, so that a full store accepts every new value. */
const SEEN_CHARS = 16
const RENEW_MS = 3_600_000
/** The longest that a rollout waits for the author and the note of a change. */
const HISTORY_MS_MAX = 3_000

export class Coordinator {
  readonly #options: ParticipantOptions
  readonly #ownGood: () => VersionSettings
  readonly #machine: CoordinatorMachine
  readonly #loop: CohortLoop
  readonly #shutdown = new AbortController()
  readonly #running: Promise<void>
  /** The cohorts of the last pass, with at most three versions each. */
  #cohorts: readonly StoredCohort[] = []
  #renewAtMs = 0

  /** @param ownGood Returns the last good settings of this participant. */
  constructor(options: ParticipantOptions, directory: string, ownGood: () => VersionSettings) {
    this.#options = options
    this.#ownGood = ownGood
    this.#machine = new CoordinatorMachine(options.batchFraction)
    this.#loop = new CohortLoop(options, directory)
    this.#running = this.#loop.run([`${parentOf(directory)}/`], (all) => this.#reconcile(all), this.#shutdown.signal)
  }

  wake(): void {
    this.#loop.wake()
  }

  close(): Promise<void> {
    this.#shutdown.abort()
    return this.#running
  }

  async #reconcile(all: readonly Cohort[]): Promise<void> {
    const { client, program } = this.#options
    const known = new Map(this.#cohorts.map((one) => [one.directory, one]))
    this.#cohorts = await Promise.all(
      all.map((one) => loadCohort(client, one, this.#shutdown.signal, known.get(one.directory))),
    )
    const [cohort, ...others] = this.#cohorts as [StoredCohort, ...StoredCohort[]]
    const { state } = cohort
    const newest = program.newest()
    // A revert skips the debounce. Otherwise more participants would get the reverted change in the meantime.
    const isRevert = state !== undefined && !isConfirmed(state) && newest?.settings.id === state.good.id
    const desired = isRevert ? newest : program.debounced()
    let isUpkeep = false
    try {
      if ((desired && (await this.#beginRoundIfDue(cohort, others, desired))) || state === undefined) return
      const decision = this.#machine.step(cohort, state, others, performance.now())
      isUpkeep = decision?.isUpkeep === true
      if (decision !== undefined) return await this.#commit(decision.txn)
    } catch (error) {
      if (!(error instanceof ApiError && isStoreFull(error))) throw error
      if (!isUpkeep) await this.#writeSeen(cohort, SEEN_SENTINEL.full)
      if (!isUpkeep || state === undefined) throw error
    }
    if (newest !== undefined && newest.settings.id !== state.target.id)
      await this.#writeSeen(cohort, SEEN_SENTINEL.behind)
    else if (desired?.settings.id === state.target.id) await this.#writeSeen(cohort, desired.index)
    await this.#sweep(cohort, state)
  }

  async #beginRoundIfDue(
    cohort: StoredCohort,
    others: readonly StoredCohort[],
    desired: NewestVersion,
  ): Promise<boolean> {
    const { client, paths, live, name } = this.#options
    const view: RoundView = { ...desired, cohort, others, scope: { directory: cohort.directory, paths, live } }
    if (!needsNewRound(view, this.#machine.ownRound.round)) return false
    // Just after a restore, this participant may still see a fix that the backup lacks. A round for that fix would clear the refusal.
    const fixed = fixedChange(view)
    if (fixed.length > 0 && (await isChangeStored(client, view.scope, fixed, this.#shutdown.signal))) return false
    const { txn, saves } = planRound(view, { name, good: this.#ownGood() }, await this.#lastChangeUpTo(desired.index))
    await this.#save(cohort, saves, txn)
    this.#machine.ownRound = { round: nextRound(cohort, desired.index), atMs: performance.now() }
    return true
  }

  async #commit(txn: RolloutTxn): Promise<void> {
    await this.#options.client.txn(txn, { signal: this.#shutdown.signal })
  }

  async #writeSeen(cohort: Cohort, seen: number): Promise<void> {
    const { seen: key } = cohortKeysOf(cohort.directory)
    const change = { action: 'set', key, value: `${seen}`.padEnd(SEEN_CHARS), ttl: RECORD_TTL_SECONDS } as const
    if (seen !== cohort.seenIndex) await this.#commit(ifStateUnchanged(cohort, [change]))
  }

  /** The member's `--max-value-bytes` is unknown, so a rejected write is retried in smaller parts. */
  async #save(cohort: Cohort, versions: readonly VersionSettings[], txn: RolloutTxn, parts = 1): Promise<void> {
    const saves = versions.flatMap((settings) => settingsToWrites(cohort.directory, settings, parts))
    try {
      await this.#commit({ ...txn, changes: [...saves, ...txn.changes] })
    } catch (error) {
      // Apart from the length of its keys, only the size of a value can make this transaction invalid.
      const isTooLong =
        error instanceof ApiError && error.code === ErrorCode.invalidField && error.keyLimit === undefined
      if (!isTooLong || parts >= PARTS_MAX) throw error
      await this.#save(cohort, versions, txn, 4 * parts)
    }
  }

  async #lastChangeUpTo(index: number): Promise<ChangeInfo | undefined> {
    const { client, paths, live } = this.#options
    const signal = AbortSignal.any([this.#shutdown.signal, AbortSignal.timeout(HISTORY_MS_MAX)])
    let newest: ChangeInfo | undefined
    try {
      for (const path of paths) {
        const event = await newestChange(client, path, { before: index + 1, except: live, signal })
        if (event === undefined || eventIndexOf(event) < (newest?.index ?? 0)) continue
        const { time, author, transaction } = event
        newest = { index: transaction?.lastIndex ?? eventIndexOf(event), time, author, note: transaction?.note }
      }
      return newest
    } catch {
      return undefined
    }
  }

  /** Renews the TTLs of the state and of the versions that it refers to. Deletes all other versions, because they may contain old secrets. */
  async #sweep(cohort: StoredCohort, state: RolloutState): Promise<void> {
    const needed = versionsOf(cohort).map(cohortKeysOf(cohort.directory).values)
    const isNeeded = (key: string): boolean => needed.some((one) => key.startsWith(one))
    const isDue = performance.now() >= this.#renewAtMs
    if (!isDue && cohort.versionKeys.every(isNeeded)) return
    const changes = cohort.versionKeys.map(
      (key): RolloutWrite =>
        isNeeded(key) ? { action: 'set', key, refresh: true, ttl: RECORD_TTL_SECONDS } : { action: 'delete', key },
    )
    // Whatever the outcome, the next pass reads the keys again.
    this.#cohorts = this.#cohorts.slice(1)
    await this.#commit(isDue ? writeState(cohort, state, changes) : ifStateUnchanged(cohort, changes))
    if (isDue) this.#renewAtMs = performance.now() + RENEW_MS
  }
}
