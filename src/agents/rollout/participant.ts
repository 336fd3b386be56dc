/**
 * One participant of a rollout group: an agent that takes new versions of its configuration only when it gets an update slot.
 *
 * It maintains its own keys in the store, and follows three, however many participants there are. It becomes the coordinator if its cohort
 * has none. The decisions are in `src/rollout/`, and `program-driver.ts` controls the program.
 */

import { randomBytes } from 'node:crypto'
import { ErrorCode } from '../../api.ts'
import { ApiError } from '../../client/errors.ts'
import { withRetry } from '../../client/with-retry.ts'
import { publicReason } from '../../platform/public-reason.ts'
import { DOWNTIME_WARNING } from '../../rollout/capacity.ts'
import type { InitialVersion } from '../../rollout/participant.ts'
import {
  type Cohort,
  cohortKeysOf,
  type ParticipantReport,
  ROLLOUTS_DIR,
  type RolloutState,
} from '../../rollout/records.ts'
import { hashOf } from '../../rollout/settings.ts'
import { mayUseSlot, slotStep } from '../../rollout/slot.ts'
import { shortId } from '../../rollout/status.ts'
import type { RolloutTxn } from '../../rollout/writes.ts'
import { CohortLoop } from './cohort-loop.ts'
import { Coordinator } from './coordinator.ts'
import { chooseInitialVersion } from './initial-version.ts'
import type { ParticipantOptions } from './ports.ts'
import { ProgramDriver } from './program-driver.ts'
import { loadCohort } from './version-reader.ts'

/** The timeout for deleting the participant's keys at shutdown. Otherwise they expire, and a slot that is left behind stops the rollout. */
const LEAVE_MS_MAX = { withoutSlot: 1_000, withSlot: 5_000 } as const
/** A participant of release 1.3.0 takes over from any coordinator whose id lacks this prefix. */
const ID_PREFIX = '2-'
/** A cohort's first participant delays its program this long for its version to be stored, so that `muster apply --wait` sees that version. */
const FIRST_STATE_WAIT_MS_MAX = 5_000
/** A report that expires, and is not deleted, shows in the history that its participant did not stop on purpose. */
const CRASH_TTL_SECONDS = 1
const KEYS_MISSING = publicReason`its keys are no longer in the store`
const NOT_OWNED_CODES: readonly number[] = [ErrorCode.keyNotFound, ErrorCode.compareFailed]

export class Participant {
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
  /** Undefined until the first version is chosen. */
  #driver: ProgramDriver | undefined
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
    this.#loop = new CohortLoop(options, this.#directory, ({ state }) => this.#driver?.observe(state))
    const followed = [this.#keys.state, this.#keys.coordinator, this.#keys.slot(this.#id)]
    this.#running = this.#loop.run(followed, ([cohort]) => this.#reconcile(cohort), this.#shutdown.signal)
  }

  get isOnTrial(): boolean {
    return this.#driver?.machine.isOnTrial === true
  }

  get mayRecover(): boolean {
    return this.#driver?.machine.mayRecover(this.#driver.facts) === true
  }

  observeProgram(): void {
    this.#driver?.step()
  }

  /** Call this when the configuration or the program's traffic has changed. */
  wake(): void {
    this.#loop.wake()
    this.#coordinator?.wake()
  }

  /** Leaves the group. Never rejects. */
  async close(): Promise<void> {
    const { client, supervisor } = this.#options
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
    if (this.#hasSlot && this.#report.refused === undefined) await remove(this.#keys.slot(this.#id))
    const [key, unhealthy] = [this.#keys.report(this.#id), supervisor.crash]
    const lastWords = JSON.stringify({ ...this.#report, unhealthy, isProtected: true })
    await Promise.allSettled([
      unhealthy === undefined ? remove(key) : client.set(key, lastWords, { ttl: CRASH_TTL_SECONDS, signal }),
      client.cad(this.#keys.coordinator, { prevValue: this.#id, signal }),
    ])
    clearTimeout(timer)
  }

  get #report(): ParticipantReport {
    const { name, program, traffic } = this.#options
    return {
      name,
      ...this.#driver?.machine.report,
      isUnchecked: program.isUnchecked() || undefined,
      traffic: traffic?.(),
    }
  }

  async #reconcile(cohort: Cohort): Promise<void> {
    const driver = this.#driver
    this.#hasSlot = cohort.slots.has(this.#id) || this.isOnTrial
    try {
      if (driver === undefined) return await this.#start(cohort)
      driver.observe(cohort.state)
      if (cohort.state !== undefined) await this.#updateSlot(driver, cohort, cohort.state)
    } finally {
      await this.#renew()
      await this.#coordinateIfVacant(cohort)
    }
  }

  async #start(cohort: Cohort): Promise<void> {
    const { signal } = this.#shutdown
    this.#firstReconcileMs ??= performance.now()
    const isAwaitingState =
      cohort.state === undefined && performance.now() < this.#firstReconcileMs + FIRST_STATE_WAIT_MS_MAX
    if (isAwaitingState && this.#initial !== undefined) return
    const initial = await chooseInitialVersion(this.#options, cohort, signal)
    this.#initial = initial ?? this.#initial
    if (initial === undefined || isAwaitingState) return
    let published = ''
    this.#driver = new ProgramDriver(
      this.#options,
      { ...initial, cached: this.#options.program.cached() },
      signal,
      () => {
        const report = JSON.stringify(this.#report)
        if (report !== published) this.#loop.wake()
        published = report
      },
    )
    this.#driver.observe(cohort.state)
  }

  async #updateSlot(driver: ProgramDriver, cohort: Cohort, state: RolloutState): Promise<void> {
    const { client, program, log } = this.#options
    const { round, target } = state
    const step = slotStep(cohort, state, this.#id, this.#report, driver.machine)
    if (step?.name !== 'take') return step && this.#write(this.#report, step.txn)
    const settings =
      [program.newest()?.settings, driver.machine.good].find((known) => known?.id === target.id) ??
      (await loadCohort(client, cohort, this.#shutdown.signal)).versions.get(target.id)
    if (settings === undefined)
      return driver.machine.verdict.convict({ round, version: target.id, reason: KEYS_MISSING, isInTrial: false })
    await this.#write({ ...this.#report, trying: round, refused: undefined }, step.txn)
    const slot = cohort.slots.get(this.#id)
    if (!mayUseSlot(slot, this.#report, driver.machine)) return
    if (slot?.hasGap === true) log.warn({}, DOWNTIME_WARNING)
    driver.step({ kind: 'slot', state, settings })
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
    if (JSON.stringify(this.#report) !== this.#storedReport)
      await this.#write(this.#report, { conditions: [], changes: [] })
  }

  async #coordinateIfVacant({ coordinatorId }: Cohort): Promise<void> {
    const { client, program, ttlSeconds: ttl } = this.#options
    if (coordinatorId === this.#id) {
      const ownGood = () => (this.#driver?.machine ?? (this.#initial as InitialVersion)).good
      this.#coordinator ??= new Coordinator(this.#options, this.#directory, ownGood)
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
