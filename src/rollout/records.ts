/**
 * The keys of a group, and what they hold. DESIGN.md has the table.
 *
 * A record that cannot be read counts as missing, so that a stray write ends no agent.
 */

export const ROLLOUTS = '/_rollouts'
/** Apart from the rest, so that a role can show the status without the settings. */
const VALUES = '/_rollout_values'

/** Of all keys that no copy holds. With a TTL they push no change out of the history, and a retired group leaves no data behind. */
export const KEPT_SECONDS = 7 * 86_400
export const REASON_CHARS_MAX = 500

/** The configuration of a group at one moment. */
export interface Version {
  /** A hash of its keys and values. */
  readonly id: string
  /** The store index at which it was read. */
  readonly index: number
  /** What led to it, if the history says. */
  readonly change?: Change | undefined
}

export interface Change {
  readonly index: number
  readonly time?: string | undefined
  readonly author?: string | undefined
  readonly note?: string | undefined
}

export interface Failure {
  readonly copy: string
  readonly reason: string
}

export interface State {
  /** What the copies follow, and the parts of it that never wait. */
  readonly paths: readonly string[]
  readonly live: readonly string[]
  /** The last version that reached all copies. A copy starts with it. */
  readonly good: Version
  readonly target: Version
  /** Names one attempt to bring the target to all. */
  readonly round: number
  /** Why the round has stopped. */
  readonly failure?: Failure | undefined
}

/** What a copy says of itself. */
export interface Report {
  readonly name: string
  /** The id of a version. Undefined until it has started. */
  readonly runs?: string | undefined
  /** The round whose version it tries, or is going back from. */
  readonly trying?: number | undefined
  readonly refused?: { readonly round: number; readonly version: string; readonly reason: string } | undefined
  /** What is wrong with the version that it runs. */
  readonly problem?: string | undefined
  /** Only copies of `muster run` say. */
  readonly traffic?: CopyTraffic | undefined
}

interface CopyTraffic {
  /** It is healthy, and not drained. */
  readonly isServing: boolean
  /** How many copies have to keep serving. Below 1 it is a share of all. */
  readonly minHealthy: number
  /** False: it takes changes by a reload. */
  readonly restarts: boolean
}

export interface Turn {
  readonly round: number
  /** Of the copy, whose report may be gone when this is needed. */
  readonly name: string
  /** The copy has begun. */
  readonly isTaken: boolean
  /** No other copy serves while this one restarts. */
  readonly hasGap?: true
}

/** The keys of one lane at one moment. A lane holds those copies of a group that follow the same paths. */
export interface Lane {
  readonly directory: string
  readonly state: State | undefined
  /** The `modifiedIndex` of its key; 0: there is none. */
  readonly stateIndex: number
  /** The id of the copy that hands out turns. */
  readonly lead: string | undefined
  /** The state reflects the configuration up to this store index. */
  readonly seen: number
  /** By the id of the copy. */
  readonly reports: ReadonlyMap<string, Report>
  readonly turns: ReadonlyMap<string, Turn>
}

export interface LaneKey {
  readonly path: string
  readonly value: string
  readonly modifiedIndex: number
}

export function keysOf(directory: string) {
  return {
    state: `${directory}/state`,
    lead: `${directory}/lead`,
    seen: `${directory}/seen`,
    report: (id: string): string => `${directory}/copies/${id}`,
    turn: (id: string): string => `${directory}/turns/${id}`,
    values: (version: string): string => `${VALUES}${directory.slice(ROLLOUTS.length)}/${version}`,
  }
}

/** The patterns on which the copies of a group need to read and write. */
export function patternsFor(group: string): readonly string[] {
  return [`${ROLLOUTS}/${group}/*`, `${VALUES}/${group}/*`]
}

/** The same in words. */
export function rightsFor(group: string): string {
  return patternsFor(group).join(' and ')
}

export function laneOf(directory: string, keys: Iterable<LaneKey>): Lane {
  const [reports, turns] = [new Map<string, Report>(), new Map<string, Turn>()]
  const single = new Map<string, LaneKey>()
  for (const key of keys) {
    const [kind = '', id] = key.path.slice(directory.length + 1).split('/')
    const record = id === undefined ? undefined : parsed<Report & Turn>(key.value)
    if (id === undefined) single.set(kind, key)
    else if (typeof record?.name !== 'string') continue
    else if (kind === 'copies') reports.set(id, record)
    else if (kind === 'turns') turns.set(id, record)
  }
  const state = parsed<State>(single.get('state')?.value ?? '')
  const isWhole =
    state?.good?.id !== undefined && state.target?.id !== undefined && [state.paths, state.live].every(Array.isArray)
  return {
    directory,
    state: isWhole ? state : undefined,
    stateIndex: single.get('state')?.modifiedIndex ?? 0,
    lead: single.get('lead')?.value,
    seen: Number(single.get('seen')?.value ?? 0),
    reports,
    turns,
  }
}

interface Listed {
  readonly key?: string
  readonly value?: string
  readonly modifiedIndex?: number
  readonly nodes?: readonly Listed[]
}

/** Those in a recursive listing of all groups, of one group, or of one lane. */
export function lanesIn(top: Listed): readonly Lane[] {
  const keysIn = ({ key: path = '', value, modifiedIndex = 0, nodes = [] }: Listed): LaneKey[] =>
    value === undefined ? nodes.flatMap(keysIn) : [{ path, value, modifiedIndex }]
  const { key = '', nodes = [] } = top
  return key.split('/').length === 4 ? [laneOf(key, keysIn(top))] : nodes.flatMap(lanesIn)
}

function parsed<T>(text: string): T | undefined {
  try {
    return JSON.parse(text) ?? undefined
  } catch {
    return undefined
  }
}
