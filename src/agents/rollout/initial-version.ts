/**
 * Chooses the version of the configuration that a rollout participant starts with. It only reads, so a start needs neither a coordinator
 * nor free space in the store.
 *
 * A cohort consists of the participants of a group that follow the same paths.
 */

import { lastGoodSettings, refusalsOf } from '../../rollout/confirmed-values.ts'
import { isHealthy } from '../../rollout/queue.ts'
import type { Cohort } from '../../rollout/records.ts'
import type { VersionSettings } from '../../rollout/settings.ts'
import type { ParticipantOptions } from './ports.ts'
import { readCohorts, VersionReader } from './version-reader.ts'

export interface InitialVersion {
  /** The last version that is known to work. */
  readonly good: VersionSettings
  /** A newer version to try first, with `good` as the fallback. */
  readonly trial?: VersionSettings
}

/** Returns undefined if the caller should retry later. @throws ClientError */
export async function chooseInitialVersion(
  options: ParticipantOptions,
  { directory, state }: Cohort,
  signal: AbortSignal,
): Promise<InitialVersion | undefined> {
  const { client, group, paths, live, program } = options
  const newest = program.newest()?.settings
  if (newest === undefined) return undefined
  // The usual case must not list the group, or starting n participants would cost O(n²).
  if (newest.id === state?.good.id) return { good: newest }
  const cohorts = await readCohorts(client, group, signal)
  const results = await new VersionReader(client, signal).readResults(cohorts)
  const hasAllResults = results.length === cohorts.filter((cohort) => cohort.state !== undefined).length
  if (!hasAllResults && goodIds(await readCohorts(client, group, signal)) !== goodIds(cohorts)) return undefined
  const scope = { directory, paths, live }
  const good = lastGoodSettings(newest, scope, results)
  const hasWorkingParticipant =
    program.hasStarted() || cohorts.some(({ reports }) => [...reports.values()].some(isHealthy))
  if (hasWorkingParticipant || good.id === newest.id || refusalsOf(newest, scope, results).length > 0) return { good }
  return { good, trial: newest }
}

function goodIds(cohorts: readonly Cohort[]): string {
  return cohorts.flatMap(({ state }) => state?.good.id ?? []).join()
}
