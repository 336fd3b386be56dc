/**
 * One participant of a rollout group: an agent that takes new versions of its configuration only when it gets an update slot.
 *
 * It maintains its own keys in the store. It becomes the coordinator if its cohort (the participants that follow the same paths) has none.
 * It follows three keys, however many participants there are. The decisions are in `src/rollout/decide.ts`, and `trial-runner.ts` controls
 * the program.
 */

import { randomBytes } from 'node:crypto'
import { ErrorCode } from '../../api.ts'
import { ApiError } from '../../client/errors.ts'
import { publicReason } from '../../platform/public-reason.ts'
import { DOWNTIME_WARNING } from '../../rollout/capacity.ts'
import { type ParticipantStep, participantStep, type RolloutTxn } from '../../rollout/decide.ts'
import {
  type Cohort,
  cohortKeysOf,
  type ParticipantReport,
  ROLLOUTS_DIR,
  type RolloutState,
} from '../../rollout/records.ts'
import { hashOf, type VersionSettings } from '../../rollout/settings.ts'
import { shortId } from '../../rollout/status.ts'
import { CohortLoop } from './cohort-loop.ts'
import { Coordinator } from './coordinator.ts'
import { chooseInitialVersion, type InitialVersion } from './initial-version.ts'
import type { ParticipantOptions } from './ports.ts'
import { TrialRunner } from './trial-runner.ts'
import { VersionReader } from './version-reader.ts'
import { withRetry } from './with-retry.ts'

/** The timeout for deleting the participant's keys at shutdown. Otherwise they expire, and a slot that is left behind stops the rollout. */
const LEAVE_MS_MAX = { withoutSlot: 1_000, withSlot: 5_000 } as const
/** A participant of release 1.3.0 takes over from any coordinator whose id lacks this prefix. */
const ID_PREFIX = '2-'
/** A cohort's first participant delays its program this long for its version to be stored, so that `muster apply --wait` sees that version. */
const FIRST_STATE_WAIT_MS_MAX = 5_000
const NOT_OWNED_CODES: readonly number[] = [ErrorCode.keyNotFound, ErrorCode.compareFailed]

export class Participant {
  readonly trials: TrialRunner
  readonly #options: ParticipantOptions
  /** New at each start, so that a participant that died while it held a slot does not appear to be alive. */
  readonly #id = ID_PREFIX + randomBytes(8).toString('hex')
  readonly #directory: string
  readonly #keys: ReturnType<typeof cohortKeysOf>
  readonly #shutdown = new AbortController()
  /** Aborts later than `#shutdown`, because an aborted write could still arrive after the keys are deleted. */
  readonly #abortWrites = new AbortController()
  readonly #loop: CohortLoop
  readonly #running: Promise<void>
  #coordinator: Coordinator | undefined
  /** The report that the store is known to have. */
  #storedReport: string | undefined
  #renewAtMs = 0
  #hasSlot = false
  #initial: InitialVersion | undefined
  #firstReconcileMs: number | undefined

  constructor(options: ParticipantOptions) {
    const { group, paths, live } = options
    this.#options = options
    this.#directory = `${ROLLOUTS_DIR}/${group}/${shortId(hashOf(JSON.stringify([paths, live])))}`
    this.#keys = cohortKeysOf(this.#directory)
    this.#loop = new CohortLoop(options, this.#directory)
    this.trials = new TrialRunner(options, this.#shutdown.signal, () => this.#loop.wake())
    const followed = [this.#keys.state, this.#keys.coordinator, this.#keys.slot(this.#id)]
    this.#running = this.#loop.run(followed, (cohort) => this.#reconcile(cohort), this.#shutdown.signal)
  }

  /** Call this when the configuration or the program's state has changed. */
  wake(): void {
    this.#loop.wake()
    this.#coordinator?.wake()
  }

  /** Leaves the group. Never rejects. */
  async close(): Promise<void> {
    const { client } = this.#options
    const { signal } = this.#abortWrites
    const timer = setTimeout(
      () => this.#abortWrites.abort(),
      this.#hasSlot ? LEAVE_MS_MAX.withSlot : LEAVE_MS_MAX.withoutSlot,
    )
    const remove = (key: string): Promise<unknown> =>
      withRetry(() => client.delete(key, { signal, timeoutMs: LEAVE_MS_MAX.withoutSlot }), signal).catch(() => {})
    this.#shutdown.abort()
    await this.#running
    await this.#coordinator?.close()
    // The coordinator may not have seen a refusal yet. In that case the slot is left behind, which it treats as a failure.
    if (this.#hasSlot && this.trials.report.refused === undefined) await remove(this.#keys.slot(this.#id))
    await Promise.allSettled([
      remove(this.#keys.report(this.#id)),
      client.cad(this.#keys.coordinator, { prevValue: this.#id, signal }),
    ])
    clearTimeout(timer)
  }

  async #reconcile(cohort: Cohort): Promise<void> {
    const { trials } = this
    trials.updateReport(cohort.state)
    this.#hasSlot = cohort.slots.has(this.#id) || trials.isOnTrial
    const step = participantStep(cohort, this.#id, trials.report, trials.isOnTrial)
    trials.monitor()
    try {
      if (trials.lastGood === undefined) await this.#start(cohort)
      else if (step !== undefined) await this.#performStep(step, cohort)
    } finally {
      await this.#renew()
      await this.#coordinateIfVacant(cohort)
    }
  }

  async #start(cohort: Cohort): Promise<void> {
    this.#firstReconcileMs ??= performance.now()
    const isAwaitingState =
      cohort.state === undefined && performance.now() < this.#firstReconcileMs + FIRST_STATE_WAIT_MS_MAX
    if (isAwaitingState && this.#initial !== undefined) return
    this.#initial = await chooseInitialVersion(this.#options, cohort, this.#shutdown.signal)
    if (this.#initial !== undefined && !isAwaitingState && !this.#shutdown.signal.aborted)
      this.trials.start(this.#initial)
  }

  async #performStep(step: ParticipantStep, cohort: Cohort): Promise<void> {
    const { trials } = this
    if (step.kind === 'abort') return trials.abort()
    const { txn, report, version } = step
    if (version === undefined) return this.#write(report, txn)
    const state = cohort.state as RolloutState
    const settings = await this.#settings(cohort, version)
    if (settings === undefined)
      return trials.refuse(state.round, version, { reason: publicReason`its keys are no longer in the store` })
    await this.#write(report, txn)
    if (step.hasGap === true) this.#options.log.warn({}, DOWNTIME_WARNING)
    trials.startUpdate(state, settings)
  }

  async #settings(cohort: Cohort, id: string): Promise<VersionSettings | undefined> {
    const { client, program } = this.#options
    const known = [program.newest()?.settings, this.trials.lastGood].find((settings) => settings?.id === id)
    return known ?? new VersionReader(client, this.#shutdown.signal).readSettings(cohort, id)
  }

  async #write(report: ParticipantReport, { conditions, changes }: RolloutTxn): Promise<void> {
    const { client, ttlSeconds: ttl } = this.#options
    const reportWrite = { action: 'set', key: this.#keys.report(this.#id), value: JSON.stringify(report), ttl } as const
    this.#shutdown.signal.throwIfAborted()
    this.#storedReport = undefined
    await client.txn({ conditions, changes: [...changes, reportWrite] }, { signal: this.#abortWrites.signal })
    this.#storedReport = reportWrite.value
  }

  /**
   * Renews the TTLs. A refresh notifies no watcher, and works on a full store. Its response shows whether a write that seemed lost has
   * arrived.
   */
  async #renew(): Promise<void> {
    const { client, program, ttlSeconds: ttl } = this.#options
    const { signal } = this.#shutdown
    const nowMs = performance.now()
    if (nowMs >= this.#renewAtMs) {
      this.#storedReport = (await ignoreIfNotOwned(client.refresh(this.#keys.report(this.#id), { ttl, signal })))?.value
      // A coordinator that cannot read the configuration lets its key expire, so that another participant takes over.
      if (this.#coordinator !== undefined && program.newest() !== undefined)
        await ignoreIfNotOwned(client.refresh(this.#keys.coordinator, { ttl, prevValue: this.#id, signal }))
      this.#renewAtMs = nowMs + ttl * 250
    }
    const { report } = this.trials
    if (JSON.stringify(report) !== this.#storedReport) await this.#write(report, { conditions: [], changes: [] })
  }

  async #coordinateIfVacant({ coordinatorId }: Cohort): Promise<void> {
    const { client, program, ttlSeconds: ttl } = this.#options
    if (coordinatorId === this.#id) {
      this.#coordinator ??= new Coordinator(
        this.#options,
        this.#directory,
        () => this.trials.lastGood ?? this.#initial?.good,
      )
      return
    }
    await this.#coordinator?.close()
    this.#coordinator = undefined
    if (coordinatorId || program.newest() === undefined || this.#initial === undefined) return
    const change = {
      action: 'set',
      key: this.#keys.coordinator,
      value: this.#id,
      ttl,
      prevExist: coordinatorId !== undefined,
    } as const
    await client.txn({ changes: [change] }, { signal: this.#shutdown.signal })
  }
}

async function ignoreIfNotOwned<T>(write: Promise<T>): Promise<T | undefined> {
  try {
    return await write
  } catch (error) {
    if (error instanceof ApiError && NOT_OWNED_CODES.includes(error.code)) return undefined
    throw error
  }
}
