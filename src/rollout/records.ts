/**
 * The keys of a group, and what they hold. DESIGN.md has the table.
 *
 * A record that cannot be read counts as missing, so that a stray write ends no agent.
 */

export const ROLLOUTS = '/_rollouts'
/** Apart from the rest, so that a role can show the status without the settings. */
export const VALUES = '/_rollout_values'

/** Of all keys that no copy holds. With a TTL they push no change out of the history, and a retired group leaves no data behind. */
export const KEPT_SECONDS = 7 * 86_400
/** Of a report. Well beyond an election, so that losing a member costs no copy its turn. */
export const COPY_TTL_SECONDS = 15
export const REASON_CHARS_MAX = 500
/** In place of a round, for a copy that starts with a version which no lead has announced yet. */
export const NO_ROUND = 0
/** In place of an index in `seen`: the keys differ from the target, or the store has no room for the next step. */
export const SEEN = { behind: -1, full: -2 } as const

/** The configuration of a group at one moment. */
export interface Version {
  /** A hash of its keys and values. */
  readonly id: string
  /** The store index at which it was read. */
  readonly index: number
  /** The index of an earlier version that was never confirmed, if this one keeps a part of its change. */
  readonly since?: number | undefined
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
  /** The id of the copy, if the version failed within its trial. Then another trial there shows whether a later change has cured it. */
  readonly judge?: string | undefined
  /** What has failed. Default: the target. */
  readonly version?: Version | undefined
  /** Where, if it was in another lane of the group. */
  readonly lane?: string | undefined
}

export interface State {
  /** What the copies follow, and the parts of it that never wait. */
  readonly paths: readonly string[]
  readonly live: readonly string[]
  /** The last version that reached all healthy copies. */
  readonly good: Version
  readonly target: Version
  /** Names one attempt to bring the target to all. */
  readonly round: number
  /** Why the round has stopped. */
  readonly failure?: Failure | undefined
  /** The failure of an earlier round, whose change the target still contains. */
  readonly earlier?: Failure | undefined
  /** An operator has declared the target good. Copies take it without a trial. */
  readonly isAccepted?: true | undefined
  /** Copies that have passed answer by writing this number into their turns. */
  readonly rollCall?: number | undefined
  /** A turn of this round was offered to a copy that had died. */
  readonly hasMissed?: true | undefined
}

/** What a copy says of itself. */
export interface Report {
  readonly name: string
  /** The id of a version. Undefined until it has started. */
  readonly runs?: string | undefined
  /** The round whose version it tries, or is going back from. */
  readonly trying?: number | undefined
  readonly refused?: Refused | undefined
  /** Why its files or variables are not those of the version that it runs. */
  readonly problem?: string | undefined
  /** Why its program does not work. During a trial, this and the next say how it was before. */
  readonly unhealthy?: string | undefined
  /** Its program has neither worked nor failed yet. */
  readonly isStarting?: true | undefined
  /** It is not healthy, and does not want to try this version for now. */
  readonly abstains?: string | undefined
  /** It takes changes by a reload, and nothing checks the result. */
  readonly isUnchecked?: true | undefined
  /** Only copies of `muster run` say. */
  readonly traffic?: CopyTraffic | undefined
}

interface Refused {
  readonly round: number
  readonly version: string
  readonly reason: string
  /** False: it failed after it had passed. */
  readonly isInTrial?: boolean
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
  /** The version works there. The number is the last roll call that the copy has answered. */
  readonly passed?: number | undefined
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
  /** The state reflects the configuration up to this store index. See also `SEEN`. */
  readonly seen: number
  /** By the id of the copy, in the order in which they were last written. */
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

export function groupOf({ directory }: Pick<Lane, 'directory'>): string {
  return directory.split('/')[2] ?? ''
}

/** The other lanes of its group. */
export function othersOf(lane: Lane, lanes: readonly Lane[]): readonly Lane[] {
  return lanes.filter((other) => other.directory !== lane.directory && groupOf(other) === groupOf(lane))
}

export function isConfirmed({ good, target }: State): boolean {
  return good.id === target.id
}

export function lanesOf(keys: readonly LaneKey[]): readonly Lane[] {
  const byLane = new Map<string, LaneKey[]>()
  for (const key of keys) {
    const directory = key.path.split('/', 4).join('/')
    if (byLane.get(directory)?.push(key) === undefined) byLane.set(directory, [key])
  }
  return [...byLane].map(([directory, own]) => laneOf(directory, own))
}

export function laneOf(directory: string, keys: Iterable<LaneKey>): Lane {
  const [reports, turns] = [new Map<string, Report>(), new Map<string, Turn>()]
  const single = new Map<string, LaneKey>()
  for (const key of [...keys].sort((a, b) => a.modifiedIndex - b.modifiedIndex)) {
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
  return lanesOf(keysIn(top))
}

function parsed<T>(text: string): T | undefined {
  try {
    return JSON.parse(text) ?? undefined
  } catch {
    return undefined
  }
}
