/** Reads the cohorts of a rollout group, and the stored versions that they refer to. All functions throw ClientError. */
import { isNotFoundError, type Keys } from '../../client/keys/keys.ts'
import type { NodeJson } from '../../client/keys/node.ts'
import type { LoadedCohort } from '../../rollout/confirmed-values.ts'
import { versionsOf } from '../../rollout/failure.ts'
import { type Cohort, cohortKeysOf, cohortsInListing, ROLLOUTS_DIR } from '../../rollout/records.ts'
import { loadSettings } from '../../rollout/settings.ts'

export interface StoredCohort extends LoadedCohort {
  /** All keys that held versions of the cohort when its round was first seen. */
  readonly versionKeys: readonly string[]
}

/** @param known An earlier result. A round never changes its versions, so they are read once. */
export async function loadCohort(
  client: Keys,
  cohort: Cohort,
  signal: AbortSignal,
  known?: StoredCohort,
): Promise<StoredCohort> {
  const { directory, state } = cohort
  if (known !== undefined && known.state?.round === state?.round && known.state?.target.id === state?.target.id)
    return { ...known, ...cohort }
  const { nodes = [] } = state === undefined ? {} : await list(client, cohortKeysOf(directory).values(''), signal)
  const stored = new Map(nodes.map(({ key = '', value = '' }) => [key, value]))
  const versions = new Map(versionsOf(cohort).map((id) => [id, loadSettings(stored, directory, id)]))
  return { ...cohort, versions, versionKeys: [...stored.keys()] }
}

/** @param group Undefined reads all groups. */
export async function readCohorts(
  client: Keys,
  group: string | undefined,
  signal?: AbortSignal,
): Promise<readonly Cohort[]> {
  return cohortsInListing(
    await list(client, group === undefined ? `${ROLLOUTS_DIR}/` : `${ROLLOUTS_DIR}/${group}/`, signal),
  )
}

async function list(client: Keys, directory: string, signal: AbortSignal | undefined): Promise<NodeJson> {
  try {
    return (await client.get(directory, { recursive: true, sorted: true, quorum: true, signal })).node
  } catch (error) {
    if (isNotFoundError(error)) return {}
    throw error
  }
}
