/**
 * Reads the cohorts of a rollout group, and the stored versions that they refer to. A cohort consists of the participants (agents) that
 * follow the same paths.
 */
import { isNotFoundError, type Keys } from '../../client/keys/keys.ts'
import type { NodeJson } from '../../client/keys/node.ts'
import { type CohortResult, changesBetween, type KeyChanges } from '../../rollout/confirmed-values.ts'
import { rejectedVersionOf, versionsOf } from '../../rollout/decide.ts'
import { type Cohort, cohortKeysOf, cohortsInListing, ROLLOUTS_DIR, type Version } from '../../rollout/records.ts'
import { loadSettings, type VersionSettings } from '../../rollout/settings.ts'

/** Caches at most three versions for each cohort. Its methods throw ClientError. */
export class VersionReader {
  readonly #client: Keys
  readonly #signal: AbortSignal
  readonly #cache = new Map<
    string,
    { readonly round: number; readonly versions: ReadonlyMap<string, VersionSettings | undefined> }
  >()

  constructor(client: Keys, signal: AbortSignal) {
    this.#client = client
    this.#signal = signal
  }

  /** Returns undefined if the version was too large to store, or the cohort no longer refers to it. */
  async readSettings(cohort: Cohort, id: string): Promise<VersionSettings | undefined> {
    const { directory, state: { round = 0 } = {} } = cohort
    if (this.#cache.get(directory)?.round !== round) {
      const stored = await readStoredVersions(this.#client, directory, this.#signal)
      const versions = new Map(versionsOf(cohort).map((one) => [one, loadSettings(stored, directory, one)]))
      this.#cache.set(directory, { round, versions })
    }
    return this.#cache.get(directory)?.versions.get(id)
  }

  /** The changes of a version relative to the last good version. */
  async readChanges(cohort: Cohort, { id }: Version): Promise<KeyChanges> {
    if (cohort.state === undefined || cohort.state.good.id === id) return []
    const before = await this.readSettings(cohort, cohort.state.good.id)
    const after = await this.readSettings(cohort, id)
    return before && after ? changesBetween(before, after) : []
  }

  async readResults(cohorts: readonly Cohort[]): Promise<readonly CohortResult[]> {
    for (const known of this.#cache.keys())
      if (!cohorts.some(({ directory }) => directory === known)) this.#cache.delete(known)
    const all: CohortResult[] = []
    for (const cohort of cohorts) {
      const { directory, state, stateIndex } = cohort
      const good = state && (await this.readSettings(cohort, state.good.id))
      if (state === undefined || good === undefined) continue
      const refusal = rejectedVersionOf(cohort)
      const settings = refusal && (await this.readSettings(cohort, refusal.version.id))
      // An index above the state's own index comes from another cluster.
      const index = state.good.index > stateIndex ? 0 : state.good.index
      all.push({
        directory,
        paths: state.paths,
        live: state.live,
        good,
        index,
        refused: refusal && settings && { refusal, settings },
      })
    }
    return all
  }
}

/** Reads the keys in which a cohort stores its versions. @throws ClientError */
export async function readStoredVersions(
  client: Keys,
  directory: string,
  signal: AbortSignal,
): Promise<ReadonlyMap<string, string>> {
  const { nodes = [] } = await list(client, cohortKeysOf(directory).values(''), signal)
  return new Map(nodes.map(({ key = '', value = '' }) => [key, value]))
}

/** @param group Undefined reads all groups. @throws ClientError */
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
