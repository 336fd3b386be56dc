/**
 * An open-loop writer. It starts a write every few milliseconds, round-robin over the members, without waiting for earlier writes. An
 * outage therefore also affects the writes that start during it, not only those that were already in flight.
 */
import { performance } from 'node:perf_hooks'
import { setTimeout as sleep } from 'node:timers/promises'
import { Pool } from 'undici'
import type { BenchMember } from './cluster.ts'
import type { Probes } from './contenders.ts'
import { REQUEST_MS_MAX, randomValue } from './requests.ts'

/** The maximum number of writes in flight. Beyond it, the writer skips a write and counts it. */
const IN_FLIGHT_MAX = 1024
const KEYS = 100
const VALUE_BYTES = 256

/** One write. Times in milliseconds of `performance.now()`. */
export interface TimedWrite {
  readonly member: BenchMember
  readonly beganMs: number
  readonly endedMs: number
  /** `lost` means that the connection was refused or broke, so the outcome is unknown. */
  readonly outcome: 'written' | 'refused' | 'lost'
}

/** Writes at a steady rate until it is stopped. */
export class OpenLoopWriter {
  /** Finished writes, in order of completion. */
  readonly writes: TimedWrite[] = []
  /** The number of writes skipped because too many were in flight. */
  skipped = 0
  readonly #targets: readonly { readonly member: BenchMember; readonly pool: Pool }[]
  readonly #probes: Probes
  readonly #timer: NodeJS.Timeout
  #startedCount = 0
  #inFlight = 0

  constructor(probes: Probes, members: readonly BenchMember[], everyMs: number) {
    this.#probes = probes
    this.#targets = members.map((member) => ({
      member,
      pool: new Pool(member.clientUrl, { headersTimeout: REQUEST_MS_MAX, bodyTimeout: REQUEST_MS_MAX }),
    }))
    this.#timer = setInterval(() => this.#startWrite(), everyMs)
  }

  /** Stops starting writes, waits for those in flight, and closes the connections. */
  async stop(): Promise<void> {
    clearInterval(this.#timer)
    const deadline = performance.now() + 2 * REQUEST_MS_MAX
    while (this.#inFlight > 0 && performance.now() < deadline) await sleep(5)
    await Promise.all(this.#targets.map(({ pool }) => pool.destroy()))
  }

  /** Waits until a write that began at `fromMs` or later has succeeded. */
  async waitForWrite(fromMs: number, withinMs: number): Promise<TimedWrite | undefined> {
    const deadline = performance.now() + withinMs
    for (;;) {
      const found = this.writes.find((write) => write.beganMs >= fromMs && write.outcome === 'written')
      if (found !== undefined || performance.now() > deadline) return found
      await sleep(2)
    }
  }

  #startWrite(): void {
    const target = this.#targets[this.#startedCount++ % this.#targets.length]
    if (target === undefined) return
    if (this.#inFlight >= IN_FLIGHT_MAX) {
      this.skipped += 1
      return
    }
    this.#inFlight += 1
    const { member, pool } = target
    const beganMs = performance.now()
    const record = (outcome: TimedWrite['outcome']) => {
      this.#inFlight -= 1
      this.writes.push({ member, beganMs, endedMs: performance.now(), outcome })
    }
    this.#probes.write(member.clientUrl, `/bench/${this.#startedCount % KEYS}`, randomValue(VALUE_BYTES), pool).then(
      (status) => record(status < 300 ? 'written' : 'refused'),
      () => record('lost'),
    )
  }
}
