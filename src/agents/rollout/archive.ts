/** Reads the lanes of a group, and the versions that they name. */
import { isNotFoundError, type Keys } from '../../client/keys/keys.ts'
import type { NodeJson } from '../../client/keys/node.ts'
import { type CohortResult, changesBetween, type KeyChanges } from '../../rollout/confirmed-values.ts'
import { refusalIn, versionsOf } from '../../rollout/decide.ts'
import { type Cohort, cohortsInListing, keysOf, ROLLOUTS_DIR, type Version } from '../../rollout/records.ts'
import { loadSettings, type VersionSettings } from '../../rollout/settings.ts'

/** Remembers at most three versions of each lane. Its methods throw ClientError. */
export class Archive {
  readonly #client: Keys
  readonly #signal: AbortSignal
  readonly #lanes = new Map<
    string,
    { readonly round: number; readonly versions: ReadonlyMap<string, VersionSettings | undefined> }
  >()

  constructor(client: Keys, signal: AbortSignal) {
    this.#client = client
    this.#signal = signal
  }

  /** Undefined: the version was too large to be stored, or the lane has moved on and no longer names it. */
  async settings(lane: Cohort, id: string): Promise<VersionSettings | undefined> {
    const { directory, state: { round = 0 } = {} } = lane
    if (this.#lanes.get(directory)?.round !== round) {
      const stored = await readValues(this.#client, directory, this.#signal)
      const versions = new Map(versionsOf(lane).map((one) => [one, loadSettings(stored, directory, one)]))
      this.#lanes.set(directory, { round, versions })
    }
    return this.#lanes.get(directory)?.versions.get(id)
  }

  /** Against the last good version. */
  async changes(lane: Cohort, { id }: Version): Promise<KeyChanges> {
    if (lane.state === undefined || lane.state.good.id === id) return []
    const [before, after] = [await this.settings(lane, lane.state.good.id), await this.settings(lane, id)]
    return before && after ? changesBetween(before, after) : []
  }

  async verdicts(lanes: readonly Cohort[]): Promise<readonly CohortResult[]> {
    for (const known of this.#lanes.keys())
      if (!lanes.some(({ directory }) => directory === known)) this.#lanes.delete(known)
    const all: CohortResult[] = []
    for (const lane of lanes) {
      const { directory, state, stateIndex } = lane
      const good = state && (await this.settings(lane, state.good.id))
      if (state === undefined || good === undefined) continue
      const refusal = refusalIn(lane)
      const settings = refusal && (await this.settings(lane, refusal.version.id))
      // An index from the future is that of another cluster.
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

/** The keys in which a lane keeps its versions. @throws ClientError */
export async function readValues(
  client: Keys,
  directory: string,
  signal: AbortSignal,
): Promise<ReadonlyMap<string, string>> {
  const { nodes = [] } = await list(client, keysOf(directory).values(''), signal)
  return new Map(nodes.map(({ key = '', value = '' }) => [key, value]))
}

/** @param group Undefined: all. @throws ClientError */
export async function readLanes(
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
