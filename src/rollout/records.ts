/**
 * The keys that a rollout group keeps in the store, and the records in them. DESIGN.md has a table.
 *
 * Stored names use the manual's words: a "copy" is a participant, the "lead" is the coordinator, a "turn" is an update slot, and a "lane"
 * is a cohort.
 *
 * A record that cannot be parsed counts as missing, so that a stray write cannot crash an agent.
 */

import type { PublicReason } from '../platform/public-reason.ts'

export const ROLLOUTS_DIR = '/_rollouts'
/** A separate directory, so that a role can read the status without reading the settings. */
export const VALUES_DIR = '/_rollout_values'

/**
 * The TTL of all keys that are not tied to a live participant. Keys with a TTL push no change out of the history, and a retired group
 * leaves no data behind.
 */
export const RECORD_TTL_SECONDS = 7 * 86_400
/** Much longer than an election, so that a participant does not lose its update slot when a member fails. */
export const REPORT_TTL_SECONDS = 15
const REASON_CHARS_MAX = 500
/** The round number of a participant that starts with a version that no coordinator has announced yet. */
export const NO_ROUND = 0
export const UNTESTED = ' untested'
/**
 * Special values of the key `seen`, in place of a store index. `behind`: the keys differ from the target. `full`: the store is too full for
 * the next step.
 */
export const SEEN_SENTINEL = { behind: -1, full: -2 } as const

/** The configuration of a group at one moment. */
export interface Version {
  /** A hash of its keys and values. */
  readonly id: string
  /** The store index at which it was read. */
  readonly index: number
  /** The index of an earlier version that was never confirmed, if this version keeps a part of its change. */
  readonly since?: number | undefined
  /** The change that created this version, if the history has it. */
  readonly change?: ChangeInfo | undefined
}

export interface ChangeInfo {
  readonly index: number
  readonly time?: string | undefined
  readonly author?: string | undefined
  readonly note?: string | undefined
}

export interface RolloutFailure {
  /** The name of the participant that the failure is attributed to. */
  readonly copy: string
  readonly reason: string
  /**
   * The id of the participant, if the version failed during its trial. That participant is the canary again, to show whether a later change
   * has fixed the problem.
   */
  readonly judge?: string | undefined
  /** The version that failed. Default: the target. */
  readonly version?: Version | undefined
  /** The directory of the cohort in which the version failed, if that was another cohort of the group. */
  readonly lane?: string | undefined
}

export interface RoundVersions {
  /** The paths that the participants follow. `live` lists the parts of them that bypass rollouts. */
  readonly paths: readonly string[]
  readonly live: readonly string[]
  /** The last version that reached all healthy participants. */
  readonly good: Version
  readonly target: Version
}

interface Round extends RoundVersions {
  /** Identifies one attempt to bring the target to all participants. */
  readonly round: number
  /** The id of the last roll call, which every live participant echoes, or 0. */
  readonly rollCall: number
  /** `proven`: most participants with a confirmed version have just failed. `possible`: several have failed, and none works. */
  readonly outage?: 'proven' | 'possible' | undefined
}

/** DESIGN.md draws the phases. `earlier` is the failure of an earlier round, whose change the target still contains. */
export type RoundPhase =
  | { readonly phase: 'trial' | 'confirmed' | 'accepted'; readonly failure?: undefined; readonly earlier?: undefined }
  | { readonly phase: 'retest'; readonly failure?: undefined; readonly earlier: RolloutFailure }
  | { readonly phase: 'stopped'; readonly failure: RolloutFailure; readonly earlier?: RolloutFailure | undefined }

export type RolloutState = Round & RoundPhase

/** The store has these fields in place of a phase. */
interface StoredPhase {
  readonly failure?: RolloutFailure | undefined
  readonly earlier?: RolloutFailure | undefined
  readonly isAccepted?: boolean | undefined
}

/** The status that a participant publishes about itself. */
export interface ParticipantReport {
  readonly name: string
  /** The id of the version that it runs, with `UNTESTED` appended if its trial was cut short. Undefined until it has started. */
  readonly runs?: string | undefined
  /** The round whose version it is trying, or is rolling back from. */
  readonly trying?: number | undefined
  /** The version that this participant has rejected, and the reason. */
  readonly refused?: ReportedRefusal | undefined
  /** Why its files or variables do not match the version that it runs. */
  readonly problem?: string | undefined
  /** Why its program does not work. During a trial, this field and `isStarting` keep their values from before the trial. */
  readonly unhealthy?: string | undefined
  /** Its program has neither worked nor failed yet. */
  readonly isStarting?: true | undefined
  /** The id of a version that this unhealthy participant will not try for now. */
  readonly abstains?: string | undefined
  /** Its program must not be stopped yet, because it is starting or has only just failed its check. */
  readonly isProtected?: true | undefined
  /** Its program has just failed, with a confirmed version (`old`) or an unconfirmed one (`new`). */
  readonly fails?: 'old' | 'new' | undefined
  /** The id of the last roll call that it has seen. Agents of 1.3.0 answer only in their slots. */
  readonly heard?: number
  /** It applies changes by a reload, and nothing checks the result. */
  readonly isUnchecked?: true | undefined
  /** Not stored, and known only from a listing: it has missed two renewals, so it was killed or is cut off. */
  readonly isStale?: true | undefined
  /** Only participants under `muster run` report this. */
  readonly traffic?: ParticipantTraffic | undefined
}

interface ReportedRefusal {
  readonly round: number
  readonly version: string
  readonly reason: string
  /** False if the version failed after it had passed its trial. */
  readonly isInTrial?: boolean
}

interface ParticipantTraffic {
  /** The participant is healthy, and not drained. */
  readonly isServing: boolean
  /** It would be serving, but does not know whether its address is registered. */
  readonly mayBeServing?: true | undefined
  /** The number of participants that must keep serving. A value below 1 is a fraction of all. */
  readonly minHealthy: number
  /** False if the participant applies changes by a reload. */
  readonly restarts: boolean
}

export interface StoredSlot {
  readonly round: number
  /** The participant's name, repeated here because its report may have expired when the name is needed. */
  readonly name: string
  /** The participant has begun its update. */
  readonly isTaken: boolean
  /** Set once the version has passed its trial. The value is the id of the last roll call that the participant has seen. */
  readonly passed?: number | undefined
  /** No other participant serves while this one restarts. */
  readonly hasGap?: true | undefined
  /** The participant served no traffic when it was chosen, so nothing was reserved for its restart. */
  readonly isFree?: true | undefined
}

export interface UpdateSlot extends StoredSlot {
  readonly phase: 'offered' | 'taken' | 'passed'
  /** The `modifiedIndex` of its key. */
  readonly index: number
}

/** The stored state of one cohort at one moment. A cohort consists of the participants of a group that follow the same paths. */
export interface Cohort {
  readonly directory: string
  readonly state: RolloutState | undefined
  /** The `modifiedIndex` of the `state` key, or 0 if it does not exist. */
  readonly stateIndex: number
  /** The id of the coordinator: the participant that assigns update slots. */
  readonly coordinatorId: string | undefined
  /** The state reflects the configuration up to this store index. Stored in the key `seen`. See also `SEEN_SENTINEL`. */
  readonly seenIndex: number
  /** The most participants that the whole group has had recently. */
  readonly size: number
  /** By participant id, in the order in which they were last written. */
  readonly reports: ReadonlyMap<string, ParticipantReport>
  readonly slots: ReadonlyMap<string, UpdateSlot>
}

export interface CohortKey {
  readonly path: string
  readonly value: string
  readonly modifiedIndex: number
  readonly ttl?: number | undefined
}

export function cohortKeysOf(directory: string) {
  return {
    state: `${directory}/state`,
    coordinator: `${directory}/lead`,
    seen: `${directory}/seen`,
    size: `${directory}/size`,
    report: (id: string): string => `${directory}/copies/${id}`,
    slot: (id: string): string => `${directory}/turns/${id}`,
    values: (version: string): string => `${VALUES_DIR}${directory.slice(ROLLOUTS_DIR.length)}/${version}`,
  }
}

/** The key patterns that the participants of a group must be allowed to read and write. */
export function permissionPatterns(group: string): readonly string[] {
  return [`${ROLLOUTS_DIR}/${group}/*`, `${VALUES_DIR}/${group}/*`]
}

/** The patterns of `permissionPatterns`, as text for a message. */
export function describePermissions(group: string): string {
  return permissionPatterns(group).join(' and ')
}

/** Every reason in a report passes through here. The parameter's type keeps the output of commands out of reports. */
export function truncateReason(text: PublicReason): string {
  return text.slice(0, REASON_CHARS_MAX).toWellFormed()
}

export function groupOf({ directory }: Pick<Cohort, 'directory'>): string {
  return directory.split('/')[2] ?? ''
}

/** Returns the other cohorts of the same group. */
export function otherCohorts(cohort: Cohort, cohorts: readonly Cohort[]): readonly Cohort[] {
  return cohorts.filter((other) => other.directory !== cohort.directory && groupOf(other) === groupOf(cohort))
}

/** A stopped round has a confirmed target too, if a participant that lagged behind has refused it. */
export function isConfirmed({ good, target }: RoundVersions): boolean {
  return good.id === target.id
}

export function isRoundActive(state: RolloutState | undefined, round: number): boolean {
  return state?.round === round && state.phase !== 'stopped'
}

export function phaseOf(versions: RoundVersions, { failure, earlier, isAccepted }: StoredPhase = {}): RoundPhase {
  if (failure !== undefined) return { phase: 'stopped', failure, earlier }
  if (isConfirmed(versions)) return { phase: isAccepted === true ? 'accepted' : 'confirmed' }
  return earlier === undefined ? { phase: 'trial' } : { phase: 'retest', earlier }
}

export function parseCohorts(keys: readonly CohortKey[]): readonly Cohort[] {
  const byCohort = Map.groupBy(keys, ({ path }) => path.split('/', 4).join('/'))
  return [...byCohort].map(([directory, own]) => parseCohort(directory, own))
}

export function parseCohort(directory: string, keys: Iterable<CohortKey>): Cohort {
  const reports = new Map<string, ParticipantReport>()
  const slots = new Map<string, UpdateSlot>()
  const singletonKeys = new Map<string, CohortKey>()
  for (const key of [...keys].sort((a, b) => a.modifiedIndex - b.modifiedIndex)) {
    const [kind = '', id] = key.path.slice(directory.length + 1).split('/')
    const record = id === undefined ? undefined : tryParseJson<ParticipantReport & StoredSlot>(key.value)
    if (id === undefined) singletonKeys.set(kind, key)
    else if (typeof record?.name !== 'string') continue
    else if (kind === 'copies')
      reports.set(id, { ...record, isStale: Number(key.ttl) < REPORT_TTL_SECONDS / 2 || undefined })
    else if (kind === 'turns') slots.set(id, { ...record, phase: slotPhaseOf(record), index: key.modifiedIndex })
  }
  return {
    directory,
    state: parseState(singletonKeys.get('state')?.value ?? ''),
    stateIndex: singletonKeys.get('state')?.modifiedIndex ?? 0,
    coordinatorId: singletonKeys.get('lead')?.value,
    seenIndex: Number(singletonKeys.get('seen')?.value ?? 0),
    size: Number(singletonKeys.get('size')?.value) || 0,
    reports,
    slots,
  }
}

function parseState(text: string): RolloutState | undefined {
  const { failure, earlier, isAccepted, ...round } = (tryParseJson(text) ?? {}) as Round & StoredPhase
  const isValid = round.good?.id && round.target?.id && [round.paths, round.live].every(Array.isArray)
  return isValid
    ? { ...round, rollCall: round.rollCall ?? 0, ...phaseOf(round, { failure, earlier, isAccepted }) }
    : undefined
}

function slotPhaseOf({ isTaken, passed }: StoredSlot): UpdateSlot['phase'] {
  if (passed !== undefined) return 'passed'
  return isTaken ? 'taken' : 'offered'
}

interface ListingNode {
  readonly key?: string
  readonly value?: string
  readonly modifiedIndex?: number
  readonly ttl?: number
  readonly nodes?: readonly ListingNode[]
}

/** Parses the cohorts in a recursive listing of all groups, of one group, or of one cohort. */
export function cohortsInListing(top: ListingNode): readonly Cohort[] {
  const keysIn = ({ key: path = '', value, modifiedIndex = 0, ttl, nodes = [] }: ListingNode): CohortKey[] =>
    value === undefined ? nodes.flatMap(keysIn) : [{ path, value, modifiedIndex, ttl }]
  return parseCohorts(keysIn(top))
}

function tryParseJson<T>(text: string): T | undefined {
  try {
    return JSON.parse(text) ?? undefined
  } catch {
    return undefined
  }
}
