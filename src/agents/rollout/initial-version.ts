/**
 * Chooses the version of the configuration that a rollout participant starts with. It only reads, so a start needs neither a coordinator
 * nor free space in the store.
 */

import { lastGoodSettings, refusalsOf, resultsOf } from '../../rollout/confirmed-values.ts'
import type { InitialVersion } from '../../rollout/participant.ts'
import { needsVolunteer } from '../../rollout/queue.ts'
import type { Cohort } from '../../rollout/records.ts'
import type { ParticipantOptions } from './ports.ts'
import { loadCohort, readCohorts } from './version-reader.ts'

/** Returns undefined if the caller should retry later. @throws ClientError */
export async function chooseInitialVersion(
  options: ParticipantOptions,
  { directory, state }: Cohort,
  signal: AbortSignal,
): Promise<InitialVersion | undefined> {
  const { client, group, paths, live, program, supervisor } = options
  const newest = program.newest()?.settings
  if (newest === undefined) return undefined
  // The usual case must not list the group, or starting n participants would cost O(n²).
  if (newest.id === state?.good.id) return { good: newest }
  const cohorts = await readCohorts(client, group, signal)
  const results = resultsOf(await Promise.all(cohorts.map((cohort) => loadCohort(client, cohort, signal))))
  const hasAllResults = results.length === cohorts.filter((cohort) => cohort.state !== undefined).length
  if (!hasAllResults && goodIds(await readCohorts(client, group, signal)) !== goodIds(cohorts)) return undefined
  const scope = { directory, paths, live }
  const good = lastGoodSettings(newest, scope, results)
  if (good.id === newest.id || supervisor.startCount > 0) return { good }
  const isRefused = refusalsOf(newest, scope, results).length > 0
  return needsVolunteer(cohorts, newest.id, isRefused) ? { good, trial: newest } : { good }
}

function goodIds(cohorts: readonly Cohort[]): string {
  return cohorts.flatMap(({ state }) => state?.good.id ?? []).join()
}
