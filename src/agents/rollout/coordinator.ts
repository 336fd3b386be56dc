/**
 * The coordinator of a cohort, which consists of the participants (agents) of a rollout group that follow the same paths. It is the one
 * participant that reads all reports, starts rounds and assigns update slots. A round is one attempt to bring a version of the
 * configuration to all participants.
 *
 * It keeps no state that the next coordinator needs. The decisions are in `src/rollout/decide.ts`.
 */

import { ErrorCode } from '../../api.ts'
import { ApiError, isStoreFull } from '../../client/errors.ts'
import type { TxnChange } from '../../client/keys/changes.ts'
import { newestChange } from '../../client/keys/newest-change.ts'
import { eventIndexOf } from '../../client/watch/watch.ts'
import { parentOf } from '../../document/node.ts'
import { isShapeKey } from '../../document/shape.ts'
import {
  type CohortScope,
  changesBetween,
  changesOverlap,
  containsChanges,
  type KeyChanges,
  lastGoodSettings,
  refusalsOf,
  subtractChanges,
} from '../../rollout/confirmed-values.ts'
import {
  beginRound,
  coordinatorStep,
  ifStateUnchanged,
  isInProgress,
  isNewerThanTarget,
  nextRound,
  type RolloutTxn,
  rejectedVersionOf,
  versionsOf,
  writeState,
} from '../../rollout/decide.ts'
import {
  type ChangeInfo,
  type Cohort,
  cohortKeysOf,
  isConfirmed,
  RECORD_TTL_SECONDS,
  type RolloutState,
  SEEN_SENTINEL,
  type Version,
} from '../../rollout/records.ts'
import { settingsToWrites, type VersionSettings } from '../../rollout/settings.ts'
import { CohortLoop } from './cohort-loop.ts'
import { isChangeStored } from './freshness.ts'
import type { NewestVersion, ParticipantOptions } from './ports.ts'
import { readStoredVersions, VersionReader } from './version-reader.ts'

/** Two versions must fit into one transaction. A larger version stops its rollout. */
const SETTINGS_BYTES_MAX = 2 * 1024 * 1024
const PARTS_MAX = 4096
/** How long a new round waits for participants that are starting. After that they get a slot when they are ready. */
const STARTUP_GRACE_MS = 5_000
/**
 * The key `seen` holds the store index up to which the coordinator has read the configuration. It is padded to a fixed length, so that a
 * full store accepts every new value.
 */
const SEEN_CHARS = 16
const RENEW_MS = 3_600_000
/** The longest that a rollout waits for the author and the note of a change. */
const HISTORY_MS_MAX = 3_000
const TOO_LARGE = `the keys take more than ${SETTINGS_BYTES_MAX} bytes; follow fewer, or exempt some with --live`

export class Coordinator {
  readonly #options: ParticipantOptions
  readonly #directory: string
  readonly #lastGood: () => VersionSettings | undefined
  readonly #loop: CohortLoop
  readonly #shutdown = new AbortController()
  readonly #scope: CohortScope
  readonly #versions: VersionReader
  readonly #running: Promise<void>
  /** The last round that this coordinator started. */
  #lastRound = { round: 0, atMs: Number.NEGATIVE_INFINITY }
  #renewAtMs = 0
  /** The round of the last sweep, and the versions whose settings it kept. */
  #lastSweepId = ''

  /** @param getLastGood Returns the last good settings of this participant. */
  constructor(options: ParticipantOptions, directory: string, getLastGood: () => VersionSettings | undefined) {
    this.#options = options
    this.#directory = directory
    this.#lastGood = getLastGood
    this.#loop = new CohortLoop(options, directory)
    this.#scope = { directory, paths: options.paths, live: options.live }
    this.#versions = new VersionReader(options.client, this.#shutdown.signal)
    this.#running = this.#loop.run(
      [`${parentOf(directory)}/`],
      (cohort, others) => this.#reconcile(cohort, others),
      this.#shutdown.signal,
    )
  }

  wake(): void {
    this.#loop.wake()
  }

  close(): Promise<void> {
    this.#shutdown.abort()
    return this.#running
  }

  async #reconcile(cohort: Cohort, others: readonly Cohort[]): Promise<void> {
    const { state } = cohort
    const newest = this.#options.program.newest()
    const desired = this.#desiredVersion(cohort)
    const isBehind = newest !== undefined && state !== undefined && newest.settings.id !== state.target.id
    try {
      if (desired !== undefined && (await this.#needsNewRound(cohort, others, desired)))
        return await this.#beginRound(cohort, others, desired)
      if (state === undefined || (await this.#advance(cohort, state, others))) return
    } catch (error) {
      if (error instanceof ApiError && isStoreFull(error)) await this.#writeSeen(cohort, SEEN_SENTINEL.full)
      throw error
    }
    if (isBehind) await this.#writeSeen(cohort, SEEN_SENTINEL.behind)
    else if (desired?.settings.id === state.target.id) await this.#writeSeen(cohort, desired.index)
    await this.#sweep(cohort, state)
  }

  /** @returns whether there was anything to do. */
  async #advance(cohort: Cohort, state: RolloutState, others: readonly Cohort[]): Promise<boolean> {
    const { client, batchFraction } = this.#options
    const target = others.some(rejectedVersionOf)
      ? await this.#versions.readSettings(cohort, state.target.id)
      : undefined
    const refusals = target && refusalsOf(target, this.#scope, await this.#versions.readResults([cohort, ...others]))
    const inherited = refusals?.find((refusal) => refusal.lane !== undefined)
    const txn = coordinatorStep(cohort, batchFraction, {
      others,
      inherited,
      inGracePeriod: performance.now() < this.#lastRound.atMs + STARTUP_GRACE_MS,
    })
    if (txn !== undefined) await client.txn(txn, { signal: this.#shutdown.signal })
    return txn !== undefined
  }

  async #writeSeen(cohort: Cohort, seen: number): Promise<void> {
    if (seen === cohort.seenIndex) return
    const value = `${seen}`.padEnd(SEEN_CHARS)
    const change = { action: 'set', key: cohortKeysOf(this.#directory).seen, value, ttl: RECORD_TTL_SECONDS } as const
    await this.#options.client.txn(ifStateUnchanged(cohort, [change]), { signal: this.#shutdown.signal })
  }

  /** Whether a new round must start for these settings. */
  async #needsNewRound(
    cohort: Cohort,
    others: readonly Cohort[],
    { settings, index }: NewestVersion,
  ): Promise<boolean> {
    const { state } = cohort
    if (state === undefined) return true
    if (settings.id !== state.target.id) {
      if (!isNewerThanTarget(cohort, { id: settings.id, index })) return false
      if (state.failure === undefined) return !(await this.#shouldDeferChange(cohort, state, others, settings))
      // Just after a restore, this participant may still see a fix that the backup lacks. A round for that fix would clear the refusal.
      const refused = await this.#versions.readChanges(cohort, rejectedVersionOf(cohort)?.version ?? state.target)
      if (containsChanges(settings, this.#scope, refused)) return true
      return !(await isChangeStored(this.#options.client, this.#scope, refused, this.#shutdown.signal))
    }
    // The keys may have changed and changed back while only other cohorts had a coordinator. The values that those cohorts confirmed must
    // not count as newer than the current ones.
    const isBetween = (at = 0): boolean => at > state.target.index && at < index
    if (!others.some((other) => isBetween(other.state?.good.index))) return false
    const between = (await this.#versions.readResults([cohort, ...others])).filter((other) => isBetween(other.index))
    return changesBetween(settings, lastGoodSettings(settings, this.#scope, between)).some(([key]) => !isShapeKey(key))
  }

  /** A change to other keys waits until the change on trial is confirmed or refused, so that each is evaluated separately. */
  async #shouldDeferChange(
    cohort: Cohort,
    { target, round }: RolloutState,
    others: readonly Cohort[],
    newest: VersionSettings,
  ): Promise<boolean> {
    // A round that another coordinator started, and that has reached no participant, may be days old.
    const isCurrent = [this.#lastRound, ...cohort.slots.values()].some((one) => one.round === round)
    if (
      !isCurrent ||
      !isInProgress(cohort, others) ||
      [...cohort.reports.values()].some(({ runs }) => runs === newest.id)
    )
      return false
    return containsChanges(newest, this.#scope, await this.#versions.readChanges(cohort, target))
  }

  /** Computes `Version.since`. If the new version fails, an earlier unconfirmed change may be the cause. */
  async #unconfirmedSince(newChanges: KeyChanges, cohorts: readonly Cohort[]): Promise<number | undefined> {
    const indexes: number[] = []
    for (const one of cohorts) {
      for (const version of [rejectedVersionOf(one)?.version ?? [], one.state?.target ?? []].flat())
        if (changesOverlap(newChanges, await this.#versions.readChanges(one, version)))
          indexes.push(version.since ?? version.index)
    }
    return indexes.length === 0 ? undefined : Math.min(...indexes)
  }

  /** A revert skips the debounce. Otherwise more participants would get the reverted change in the meantime. */
  #desiredVersion({ state }: Cohort): NewestVersion | undefined {
    const { program } = this.#options
    const newest = state?.good.id === state?.target.id ? undefined : program.newest()
    return newest !== undefined && newest.settings.id === state?.good.id ? newest : program.debounced()
  }

  async #beginRound(cohort: Cohort, others: readonly Cohort[], { settings, index }: NewestVersion): Promise<void> {
    const { paths, live, name } = this.#options
    const { state } = cohort
    const hasNoOtherResults = others.length === 0 && (state === undefined || isConfirmed(state))
    const results = hasNoOtherResults ? [] : await this.#versions.readResults([cohort, ...others])
    const earlierRefusal = refusalsOf(settings, this.#scope, results).find((refusal) => refusal.lane === undefined)
    const groupGood = hasNoOtherResults ? settings : lastGoodSettings(settings, this.#scope, results)
    // Values that other cohorts have confirmed meanwhile are not part of this change, and must not be rolled back with it.
    const catchesUp = earlierRefusal === undefined && new Set([groupGood.id, settings.id, state?.good.id]).size === 3
    const base = state === undefined ? (this.#lastGood() ?? settings) : catchesUp ? groupGood : undefined
    const before = base === undefined ? (state as RolloutState).good : { id: base.id, index: state?.good.index ?? 0 }
    // A refused change is blamed first only while it is in the store. After that, the changes that were written on top of it must be
    // evaluated separately.
    const refused = earlierRefusal === undefined ? [] : await this.#versions.readChanges(cohort, earlierRefusal.version)
    const since = await this.#unconfirmedSince(subtractChanges(changesBetween(groupGood, settings), refused), [
      cohort,
      ...others,
    ])
    const target: Version = { id: settings.id, index, since, change: await this.#lastChangeUpTo(index) }
    const fits = ({ text }: VersionSettings): boolean => Buffer.byteLength(text) <= SETTINGS_BYTES_MAX
    const failure = fits(settings) ? undefined : { copy: name, reason: TOO_LARGE }
    const txn = beginRound(
      cohort,
      { paths, live, good: before.id === target.id ? target : before, target },
      { failure, earlier: earlierRefusal },
    )
    await this.#save((base === undefined || base.id === settings.id ? [settings] : [base, settings]).filter(fits), txn)
    this.#lastRound = { round: nextRound(cohort, target), atMs: performance.now() }
  }

  /**
   * Stores the versions together with the transaction. The member's `--max-value-bytes` is unknown, so a rejected write is retried in
   * smaller parts.
   */
  async #save(versions: readonly VersionSettings[], txn: RolloutTxn, parts = 1): Promise<void> {
    const changes = [
      ...versions.flatMap((settings) => settingsToWrites(this.#directory, settings, parts)),
      ...txn.changes,
    ]
    try {
      await this.#options.client.txn({ ...txn, changes }, { signal: this.#shutdown.signal })
    } catch (error) {
      // Apart from the length of its keys, only the size of a value can make this transaction invalid.
      const isTooLong =
        error instanceof ApiError && error.code === ErrorCode.invalidField && error.keyLimit === undefined
      if (!isTooLong || parts >= PARTS_MAX) throw error
      await this.#save(versions, txn, 4 * parts)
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
  async #sweep(cohort: Cohort, state: RolloutState): Promise<void> {
    const { client } = this.#options
    const { signal } = this.#shutdown
    const { values } = cohortKeysOf(this.#directory)
    const needed = versionsOf(cohort).map(values)
    const isDue = performance.now() >= this.#renewAtMs
    // The version ids alone are not enough: after a change and its revert they are the same, but the store holds one more version.
    const sweepId = [state.round, ...needed].join()
    if (!isDue && sweepId === this.#lastSweepId) return
    const stored = await readStoredVersions(client, this.#directory, signal)
    const valueChanges = [...stored.keys()].map(
      (key): TxnChange =>
        needed.some((one) => key.startsWith(one))
          ? { action: 'set', key, refresh: true, ttl: RECORD_TTL_SECONDS }
          : { action: 'delete', key },
    )
    const { conditions, changes } = isDue ? writeState(cohort, state) : ifStateUnchanged(cohort, [])
    if (changes.length + valueChanges.length > 0)
      await client.txn({ conditions, changes: [...changes, ...valueChanges] }, { signal })
    this.#lastSweepId = sweepId
    if (isDue) this.#renewAtMs = performance.now() + RENEW_MS
  }
}
