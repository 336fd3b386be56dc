/** What a copy starts with. It only reads, so a start needs neither a lead nor room in the store. */

import { lastGoodSettings, refusalsOf } from '../../rollout/confirmed-values.ts'
import { isHealthy } from '../../rollout/queue.ts'
import type { Cohort } from '../../rollout/records.ts'
import type { VersionSettings } from '../../rollout/settings.ts'
import { Archive, readLanes } from './archive.ts'
import type { CopyOptions } from './ports.ts'

export interface FirstVersion {
  readonly good: VersionSettings
  /** To be tried before it. */
  readonly trial?: VersionSettings
}

/** Undefined: ask again. @throws ClientError */
export async function firstVersion(
  options: CopyOptions,
  { directory, state }: Cohort,
  signal: AbortSignal,
): Promise<FirstVersion | undefined> {
  const { client, group, paths, live, program } = options
  const newest = program.newest()?.settings
  if (newest === undefined) return undefined
  // The usual case must not list the group, or starting all copies would cost the square of their number.
  if (newest.id === state?.good.id) return { good: newest }
  const lanes = await readLanes(client, group, signal)
  const verdicts = await new Archive(client, signal).verdicts(lanes)
  const isWhole = verdicts.length === lanes.filter((lane) => lane.state !== undefined).length
  if (!isWhole && goodIds(await readLanes(client, group, signal)) !== goodIds(lanes)) return undefined
  const scope = { directory, paths, live }
  const good = lastGoodSettings(newest, scope, verdicts)
  const isServed = program.hasStarted() || lanes.some(({ reports }) => [...reports.values()].some(isHealthy))
  if (isServed || good.id === newest.id || refusalsOf(newest, scope, verdicts).length > 0) return { good }
  return { good, trial: newest }
}

function goodIds(lanes: readonly Cohort[]): string {
  return lanes.flatMap(({ state }) => state?.good.id ?? []).join()
}
