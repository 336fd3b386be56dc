/**
 * One copy in its lane.
 *
 * Owns: its keys in the store, and leading when nobody does. It follows three keys, however many copies there are. Leaves to others: the
 * decisions (`src/rollout/decide.ts`), the program (`trials.ts`).
 */

import { randomBytes } from 'node:crypto'
import { ErrorCode } from '../../api.ts'
import { ApiError } from '../../client/errors.ts'
import { GAP } from '../../rollout/capacity.ts'
import { type CopyStep, copyStep, type Decision } from '../../rollout/decide.ts'
import { keysOf, type Lane, type Report, ROLLOUTS } from '../../rollout/records.ts'
import { shortId } from '../../rollout/status.ts'
import { LaneLoop } from './lane-loop.ts'
import { Lead } from './lead.ts'
import type { CopyOptions } from './ports.ts'
import { fetchSettings, hashOf, type Settings } from './settings.ts'
import { Trials } from './trials.ts'

/** For removing its keys at the end. Otherwise they expire. */
const LEAVE_MS_MAX = 1_000
const NOT_OURS: readonly number[] = [ErrorCode.keyNotFound, ErrorCode.compareFailed, ErrorCode.keyExists]

export class Copy {
  readonly #options: CopyOptions
  /** New at each start, so that a copy which died in its turn cannot pass for alive. */
  readonly #id = randomBytes(8).toString('hex')
  readonly #directory: string
  readonly #keys: ReturnType<typeof keysOf>
  readonly #over = new AbortController()
  readonly #loop: LaneLoop
  readonly #trials: Trials
  readonly #running: Promise<void>
  #lead: Lead | undefined
  /** The report that the store is known to have. */
  #written: string | undefined
  #renewAtMs = 0

  constructor(options: CopyOptions) {
    const { group, paths, live } = options
    this.#options = options
    this.#directory = `${ROLLOUTS}/${group}/${shortId(hashOf(JSON.stringify([paths, live])))}`
    this.#keys = keysOf(this.#directory)
    this.#loop = new LaneLoop(options, this.#directory)
    this.#trials = new Trials(options, this.#over.signal, () => this.#loop.poke())
    const followed = [this.#keys.state, this.#keys.lead, this.#keys.turn(this.#id)]
    this.#running = this.#loop.run(followed, (lane) => this.#look(lane), this.#over.signal)
  }

  /** Whether a program that ends now has another version to hope for: the last good one, or one that is on its way. */
  get mayRecover(): boolean {
    if (this.#over.signal.aborted) return false
    if (this.#trials.isOnTrial) return true
    const state = this.#loop.lane?.state
    const newest = this.#options.program.newest()?.settings.id
    if (state === undefined || newest === undefined || newest === this.#trials.report.runs) return false
    return state.failure === undefined || state.target.id !== newest
  }

  /** The configuration or the program has changed. */
  poke(): void {
    this.#loop.poke()
    this.#lead?.poke()
  }

  /** Leaves the group. Never rejects. */
  async close(): Promise<void> {
    const { client } = this.#options
    this.#over.abort()
    await this.#running
    await this.#lead?.close()
    const signal = AbortSignal.timeout(LEAVE_MS_MAX)
    await Promise.allSettled([
      client.delete(this.#keys.report(this.#id), { signal }),
      client.cad(this.#keys.lead, { prevValue: this.#id, signal }),
    ])
  }

  async #look(lane: Lane): Promise<void> {
    const step = copyStep(lane, this.#id, this.#trials.report)
    if (step === undefined && lane.state !== undefined) this.#trials.tend(lane.state)
    try {
      if (step !== undefined) await this.#take(step)
    } finally {
      await this.#renew()
      await this.#leadIfFree(lane)
    }
  }

  async #take(step: CopyStep): Promise<void> {
    const trials = this.#trials
    if (step.kind === 'abort') return trials.abort()
    if (step.kind === 'start') {
      if (this.#options.program.newest() === undefined) return
      const settings = await this.#settings(step.version)
      if (settings !== undefined) return trials.start(settings)
      throw new Error(`the last good version is not in the store; if this lasts, run "muster rm ${this.#keys.state}"`)
    }
    const { decision, report, version } = step
    if (version === undefined) return this.#write(report, decision)
    if (!trials.yieldToTurn()) return
    const round = report.trying as number
    const settings = await this.#settings(version)
    if (settings === undefined) return trials.refuse(round, version, 'its keys are no longer in the store')
    await this.#write(report, decision)
    if (step.hasGap === true) this.#options.log.warn({}, GAP)
    trials.try(round, settings)
  }

  async #settings(id: string): Promise<Settings | undefined> {
    const { client, program } = this.#options
    const known = [program.newest()?.settings, this.#trials.good].find((settings) => settings?.id === id)
    return known ?? fetchSettings(client, this.#directory, id, this.#over.signal)
  }

  async #write(report: Report, { conditions, changes }: Decision): Promise<void> {
    const { client, ttlSeconds: ttl } = this.#options
    const own = { action: 'set', key: this.#keys.report(this.#id), value: JSON.stringify(report), ttl } as const
    this.#written = undefined
    await client.txn({ conditions, changes: [...changes, own] }, { signal: this.#over.signal })
    this.#written = own.value
  }

  /** A refresh wakes nobody. It compares, because a write whose answer was lost may have arrived late. */
  async #renew(): Promise<void> {
    const { client, program, ttlSeconds: ttl } = this.#options
    const refresh = (key: string, prevValue: string): Promise<boolean> =>
      isOurs(client.refresh(key, { ttl, prevValue, signal: this.#over.signal }))
    const nowMs = performance.now()
    if (nowMs >= this.#renewAtMs) {
      if (this.#written !== undefined && !(await refresh(this.#keys.report(this.#id), this.#written)))
        this.#written = undefined
      // One that cannot read the configuration lets another lead.
      if (this.#lead !== undefined && program.newest() !== undefined) await refresh(this.#keys.lead, this.#id)
      this.#renewAtMs = nowMs + ttl * 250
    }
    const { report } = this.#trials
    if (JSON.stringify(report) !== this.#written) await this.#write(report, { conditions: [], changes: [] })
  }

  async #leadIfFree({ lead }: Lane): Promise<void> {
    const { client, program, ttlSeconds: ttl } = this.#options
    if (lead === this.#id) {
      this.#lead ??= new Lead(this.#options, this.#directory, () => this.#trials.good)
      return
    }
    await this.#lead?.close()
    this.#lead = undefined
    if (lead === undefined && program.newest() !== undefined)
      await isOurs(client.add(this.#keys.lead, this.#id, { ttl, signal: this.#over.signal }))
  }
}

async function isOurs(write: Promise<unknown>): Promise<boolean> {
  try {
    await write
    return true
  } catch (error) {
    if (error instanceof ApiError && NOT_OURS.includes(error.code)) return false
    throw error
  }
}
