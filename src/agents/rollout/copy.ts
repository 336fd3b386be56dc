/**
 * One copy in its lane.
 *
 * Owns: its keys in the store, and leading when nobody does. It follows three keys, however many copies there are. Leaves to others: the
 * decisions (`src/rollout/decide.ts`), the program (`trials.ts`).
 */

import { randomBytes } from 'node:crypto'
import { ErrorCode } from '../../api.ts'
import { ApiError } from '../../client/errors.ts'
import { publicReason } from '../../platform/public-reason.ts'
import { DOWNTIME_WARNING } from '../../rollout/capacity.ts'
import { type ParticipantStep, participantStep, type RolloutTxn } from '../../rollout/decide.ts'
import { type Cohort, keysOf, type ParticipantReport, ROLLOUTS_DIR, type RolloutState } from '../../rollout/records.ts'
import { hashOf, type VersionSettings } from '../../rollout/settings.ts'
import { shortId } from '../../rollout/status.ts'
import { Archive } from './archive.ts'
import { type FirstVersion, firstVersion } from './first-version.ts'
import { LaneLoop } from './lane-loop.ts'
import { Lead } from './lead.ts'
import type { CopyOptions } from './ports.ts'
import { Trials } from './trials.ts'
import { withRetry } from './with-retry.ts'

/** For removing its keys at the end. Otherwise they expire, and a turn that does so stops the rollout. */
const LEAVE_MS_MAX = { plain: 1_000, withTurn: 5_000 } as const
/** A copy of 1.3.0 takes the lead from any id without it. */
const ID_PREFIX = '2-'
/** The first program of a lane waits so long for its version to be recorded, so that a pipeline finds whatever runs. */
const FOUNDING_MS_MAX = 5_000
const NOT_OURS: readonly number[] = [ErrorCode.keyNotFound, ErrorCode.compareFailed]

export class Copy {
  readonly trials: Trials
  readonly #options: CopyOptions
  /** New at each start, so that a copy which died in its turn cannot pass for alive. */
  readonly #id = ID_PREFIX + randomBytes(8).toString('hex')
  readonly #directory: string
  readonly #keys: ReturnType<typeof keysOf>
  readonly #over = new AbortController()
  /** A write is not cut short with the rest: it could arrive after the keys are removed. */
  readonly #gone = new AbortController()
  readonly #loop: LaneLoop
  readonly #running: Promise<void>
  #lead: Lead | undefined
  /** The report that the store is known to have. */
  #written: string | undefined
  #renewAtMs = 0
  #hasTurn = false
  #first: FirstVersion | undefined
  #firstLookMs: number | undefined

  constructor(options: CopyOptions) {
    const { group, paths, live } = options
    this.#options = options
    this.#directory = `${ROLLOUTS_DIR}/${group}/${shortId(hashOf(JSON.stringify([paths, live])))}`
    this.#keys = keysOf(this.#directory)
    this.#loop = new LaneLoop(options, this.#directory)
    this.trials = new Trials(options, this.#over.signal, () => this.#loop.poke())
    const followed = [this.#keys.state, this.#keys.lead, this.#keys.slot(this.#id)]
    this.#running = this.#loop.run(followed, (lane) => this.#look(lane), this.#over.signal)
  }

  /** The configuration or the program has changed. */
  poke(): void {
    this.#loop.poke()
    this.#lead?.poke()
  }

  /** Leaves the group. Never rejects. */
  async close(): Promise<void> {
    const { client } = this.#options
    const { signal } = this.#gone
    const timer = setTimeout(() => this.#gone.abort(), this.#hasTurn ? LEAVE_MS_MAX.withTurn : LEAVE_MS_MAX.plain)
    const remove = (key: string): Promise<unknown> =>
      withRetry(() => client.delete(key, { signal, timeoutMs: LEAVE_MS_MAX.plain }), signal).catch(() => {})
    this.#over.abort()
    await this.#running
    await this.#lead?.close()
    // The lead may not have heard of a refusal yet. A turn that is left behind tells it.
    if (this.#hasTurn && this.trials.report.refused === undefined) await remove(this.#keys.slot(this.#id))
    await Promise.allSettled([
      remove(this.#keys.report(this.#id)),
      client.cad(this.#keys.lead, { prevValue: this.#id, signal }),
    ])
    clearTimeout(timer)
  }

  async #look(lane: Cohort): Promise<void> {
    const { trials } = this
    trials.observe(lane.state)
    this.#hasTurn = lane.slots.has(this.#id) || trials.isOnTrial
    const step = participantStep(lane, this.#id, trials.report, trials.isOnTrial)
    trials.tend()
    try {
      if (trials.good === undefined) await this.#start(lane)
      else if (step !== undefined) await this.#take(step, lane)
    } finally {
      await this.#renew()
      await this.#leadIfFree(lane)
    }
  }

  async #start(lane: Cohort): Promise<void> {
    this.#firstLookMs ??= performance.now()
    const isEarly = lane.state === undefined && performance.now() < this.#firstLookMs + FOUNDING_MS_MAX
    if (isEarly && this.#first !== undefined) return
    this.#first = await firstVersion(this.#options, lane, this.#over.signal)
    if (this.#first !== undefined && !isEarly && !this.#over.signal.aborted) this.trials.start(this.#first)
  }

  async #take(step: ParticipantStep, lane: Cohort): Promise<void> {
    const { trials } = this
    if (step.kind === 'abort') return trials.abort()
    const { decision, report, version } = step
    if (version === undefined) return this.#write(report, decision)
    const state = lane.state as RolloutState
    const settings = await this.#settings(lane, version)
    if (settings === undefined)
      return trials.refuse(state.round, version, { reason: publicReason`its keys are no longer in the store` })
    await this.#write(report, decision)
    if (step.hasGap === true) this.#options.log.warn({}, DOWNTIME_WARNING)
    trials.takeTurn(state, settings)
  }

  async #settings(lane: Cohort, id: string): Promise<VersionSettings | undefined> {
    const { client, program } = this.#options
    const known = [program.newest()?.settings, this.trials.good].find((settings) => settings?.id === id)
    return known ?? new Archive(client, this.#over.signal).settings(lane, id)
  }

  async #write(report: ParticipantReport, { conditions, changes }: RolloutTxn): Promise<void> {
    const { client, ttlSeconds: ttl } = this.#options
    const own = { action: 'set', key: this.#keys.report(this.#id), value: JSON.stringify(report), ttl } as const
    this.#over.signal.throwIfAborted()
    this.#written = undefined
    await client.txn({ conditions, changes: [...changes, own] }, { signal: this.#gone.signal })
    this.#written = own.value
  }

  /** A refresh wakes nobody, and works on a full store. Its answer shows whether a write that seemed lost has arrived. */
  async #renew(): Promise<void> {
    const { client, program, ttlSeconds: ttl } = this.#options
    const { signal } = this.#over
    const nowMs = performance.now()
    if (nowMs >= this.#renewAtMs) {
      this.#written = (await ifOurs(client.refresh(this.#keys.report(this.#id), { ttl, signal })))?.value
      // One that cannot read the configuration lets another lead.
      if (this.#lead !== undefined && program.newest() !== undefined)
        await ifOurs(client.refresh(this.#keys.lead, { ttl, prevValue: this.#id, signal }))
      this.#renewAtMs = nowMs + ttl * 250
    }
    const { report } = this.trials
    if (JSON.stringify(report) !== this.#written) await this.#write(report, { conditions: [], changes: [] })
  }

  async #leadIfFree({ lead }: Cohort): Promise<void> {
    const { client, program, ttlSeconds: ttl } = this.#options
    if (lead === this.#id) {
      this.#lead ??= new Lead(this.#options, this.#directory, () => this.trials.good ?? this.#first?.good)
      return
    }
    await this.#lead?.close()
    this.#lead = undefined
    if (lead || program.newest() === undefined || this.#first === undefined) return
    const change = { action: 'set', key: this.#keys.lead, value: this.#id, ttl, prevExist: lead !== undefined } as const
    await client.txn({ changes: [change] }, { signal: this.#over.signal })
  }
}

async function ifOurs<T>(write: Promise<T>): Promise<T | undefined> {
  try {
    return await write
  } catch (error) {
    if (error instanceof ApiError && NOT_OURS.includes(error.code)) return undefined
    throw error
  }
}
