/**
 * Follows keys of a group, and acts on them again and again.
 *
 * Owns: when to look, and that no failure ends the loop. A transaction that is refused only means that somebody else was first.
 */

import { ApiError, ClientError } from '../../client/errors.ts'
import { TxnError } from '../../client/keys/changes.ts'
import type { View } from '../../client/watch/follow.ts'
import { NoStreams } from '../../client/watch/stream.ts'
import { backoffMs, pause } from '../../platform/backoff.ts'
import { messageOf } from '../../platform/coded-error.ts'
import { Sleeper } from '../../platform/sleeper.ts'
import { type Cohort, describePermissions, parseCohort, parseCohorts } from '../../rollout/records.ts'
import type { CopyOptions } from './ports.ts'

/** Between two looks. A lead reads all reports and keys at each, so it must not look for each of their changes. */
const REST_MS = { min: 20, factor: 10, max: 1_000 } as const
const RETRY_MS_MAX = 10_000

export class LaneLoop {
  readonly #options: CopyOptions
  readonly #directory: string
  readonly #alarm = new Sleeper()
  readonly #views = new Map<string, View>()
  #lanes: readonly Cohort[] | undefined
  #problem = ''

  constructor(options: CopyOptions, directory: string) {
    this.#options = options
    this.#directory = directory
  }

  poke(): void {
    this.#alarm.wake()
  }

  /** Until the signal aborts. Never rejects. @param look Gets its own lane and the others. */
  async run(
    paths: readonly string[],
    look: (lane: Cohort, others: readonly Cohort[]) => Promise<void>,
    signal: AbortSignal,
  ): Promise<void> {
    signal.addEventListener('abort', () => this.poke(), { once: true })
    const following = this.#follow(paths, signal)
    while (!signal.aborted) {
      const beganMs = performance.now()
      const [lane, ...others] = this.#read()
      const looking = lane && look(lane, others)
      // Up to its first request, a look only computes.
      const busyMs = performance.now() - beganMs
      try {
        await looking
        if (lane !== undefined) this.#problem = ''
      } catch (error) {
        if (!signal.aborted) this.#say(error)
      }
      await pause(Math.min(REST_MS.max, REST_MS.min + REST_MS.factor * busyMs), signal)
      await this.#alarm.sleepUntil(performance.now() + Math.min(REST_MS.max, this.#options.ttlSeconds * 200))
    }
    await following
  }

  /** Its own lane first. Empty before the first answer. */
  #read(): readonly Cohort[] {
    if (this.#views.size === 0) return []
    this.#lanes ??= parseCohorts(
      [...this.#views.values()].flatMap(({ nodes }) => [...nodes.values()].filter(({ dir }) => !dir)),
    )
    const own = this.#lanes.find(({ directory }) => directory === this.#directory) ?? parseCohort(this.#directory, [])
    return [own, ...this.#lanes.filter((lane) => lane !== own)]
  }

  async #follow(paths: readonly string[], signal: AbortSignal): Promise<void> {
    const { client, streams = client } = this.#options
    for (let failures = 1; !signal.aborted; failures += 1) {
      try {
        for await (const views of streams.followTogether(paths, { quorum: true, signal })) {
          for (const [path, view] of views) this.#views.set(path, view)
          this.#lanes = undefined
          this.poke()
        }
      } catch (error) {
        if (!signal.aborted) this.#say(error)
      }
      await pause(backoffMs(failures, RETRY_MS_MAX), signal)
    }
  }

  #say(error: unknown): void {
    const { group, log } = this.#options
    // The agent says itself when the store does not answer.
    if (error instanceof TxnError || (error instanceof ClientError && error.retriable && !(error instanceof ApiError)))
      return
    let problem = messageOf(error)
    if (error instanceof NoStreams) problem = '--group needs the /muster/v1 API, which these endpoints do not serve'
    if (error instanceof ApiError && error.status === 401)
      problem = `the user has to read and write ${describePermissions(group)}`
    if (problem !== this.#problem) log.error({ group }, `cannot take part in the group: ${problem}`)
    this.#problem = problem
  }
}
