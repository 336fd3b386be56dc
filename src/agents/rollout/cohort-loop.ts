/**
 * Follows the keys of a rollout group, and calls a reconcile function when they change and at regular intervals. A cohort consists of the
 * participants (agents) of a group that follow the same paths.
 *
 * No failure ends the loop. A failed transaction condition only means that another participant wrote first.
 */

import { ApiError, ClientError, isStoreFull } from '../../client/errors.ts'
import { TxnError } from '../../client/keys/changes.ts'
import { isServerFailure } from '../../client/transport/failures.ts'
import type { View } from '../../client/watch/follow.ts'
import { NoStreams } from '../../client/watch/stream.ts'
import { backoffMs, pause } from '../../platform/backoff.ts'
import { messageOf } from '../../platform/coded-error.ts'
import { Sleeper } from '../../platform/sleeper.ts'
import { type Cohort, describePermissions, parseCohort, parseCohorts } from '../../rollout/records.ts'
import type { ParticipantOptions } from './ports.ts'

/** The pause between two reconciliations. A coordinator reads all reports and keys each time, so it must not run for every change. */
const PAUSE_MS = { min: 20, factor: 10, max: 1_000 } as const
const RETRY_MS_MAX = 10_000

export class CohortLoop {
  readonly #options: ParticipantOptions
  readonly #directory: string
  readonly #onChange: ((cohort: Cohort) => void) | undefined
  readonly #sleeper = new Sleeper()
  readonly #views = new Map<string, View>()
  #cohorts: readonly Cohort[] | undefined
  #lastLoggedError = ''

  /** @param onChange Receives this cohort at each change, even while a reconciliation waits for a response. */
  constructor(options: ParticipantOptions, directory: string, onChange?: (cohort: Cohort) => void) {
    this.#onChange = onChange
    this.#options = options
    this.#directory = directory
  }

  wake(): void {
    this.#sleeper.wake()
  }

  /** Runs until the signal aborts. Never rejects. @param reconcile Receives the group's cohorts, this one first. */
  async run(
    paths: readonly string[],
    reconcile: (cohorts: readonly [Cohort, ...Cohort[]]) => Promise<void>,
    signal: AbortSignal,
  ): Promise<void> {
    signal.addEventListener('abort', () => this.wake(), { once: true })
    const following = this.#follow(paths, signal)
    while (!signal.aborted) {
      const beganMs = performance.now()
      const [cohort, ...otherCohorts] = this.#read()
      const reconciling = cohort && reconcile([cohort, ...otherCohorts])
      // This measures CPU time only: `reconcile` runs synchronously up to its first request.
      const busyMs = performance.now() - beganMs
      try {
        await reconciling
        if (cohort !== undefined) this.#lastLoggedError = ''
      } catch (error) {
        if (!signal.aborted) this.#logError(error)
      }
      await pause(Math.min(PAUSE_MS.max, PAUSE_MS.min + PAUSE_MS.factor * busyMs), signal)
      await this.#sleeper.sleepUntil(performance.now() + Math.min(PAUSE_MS.max, this.#options.ttlSeconds * 200))
    }
    await following
  }

  /** Returns all cohorts, this one first. The list is empty until the store has responded. */
  #read(): readonly Cohort[] {
    if (this.#views.size === 0) return []
    this.#cohorts ??= parseCohorts(
      [...this.#views.values()].flatMap(({ nodes }) => [...nodes.values()].filter(({ dir }) => !dir)),
    )
    const own = this.#cohorts.find(({ directory }) => directory === this.#directory) ?? parseCohort(this.#directory, [])
    return [own, ...this.#cohorts.filter((cohort) => cohort !== own)]
  }

  async #follow(paths: readonly string[], signal: AbortSignal): Promise<void> {
    const { client, streams = client } = this.#options
    for (let failures = 1; !signal.aborted; failures += 1) {
      try {
        for await (const views of streams.followTogether(paths, { quorum: true, signal })) {
          for (const [path, view] of views) this.#views.set(path, view)
          this.#cohorts = undefined
          this.#onChange?.(this.#read()[0] as Cohort)
          this.wake()
        }
      } catch (error) {
        if (!signal.aborted) this.#logError(error)
      }
      await pause(backoffMs(failures, RETRY_MS_MAX), signal)
    }
  }

  #logError(error: unknown): void {
    const { group, log } = this.#options
    // The agent itself logs when the store is unreachable.
    if (error instanceof TxnError || (error instanceof ClientError && isServerFailure(error) && !isStoreFull(error)))
      return
    let problem = messageOf(error)
    if (error instanceof NoStreams) problem = '--group needs the /muster/v1 API, which these endpoints do not serve'
    if (error instanceof ApiError && error.status === 401)
      problem = `the user has to read and write ${describePermissions(group)}`
    if (problem !== this.#lastLoggedError) log.error({ group }, `cannot take part in the group: ${problem}`)
    this.#lastLoggedError = problem
  }
}
