/**
 * The shapes that rows, the runner and the table share: what is measured, in which unit, and which goal it has.
 */
import type { Login } from './clients/requests.ts'
import type { Cluster } from './cluster.ts'
import type { Workspace } from './workspace.ts'

/** A goal: a bound on our own value, or on our value divided by the other's. */
export interface Goal {
  readonly of: 'value' | 'ratio'
  readonly bound: 'min' | 'max'
  readonly limit: number
}

/** One number of a row. */
export interface Measure {
  /** Under this name it stands in samples and in the JSON file; the unit comes last. */
  readonly id: string
  readonly label: string
  readonly digits: number
  readonly goal?: Goal
}

/** One kind of work, as the table shows it. */
export interface Row {
  /** As `--only` names it. */
  readonly name: string
  readonly title: string
  readonly measures: readonly Measure[]
}

/** By the measure's id. */
export type Values = Readonly<Record<string, number>>

/** What a row measured once. */
export interface Sample {
  readonly row: string
  readonly values: Values
  /** What went wrong, in words; empty when all went well. */
  readonly errors: readonly string[]
  /** The row is not for this contender. */
  readonly isSkipped?: boolean
}

/** How much of everything. */
export interface Effort {
  /** Of load for one measurement. */
  readonly seconds: number
  /** Of load before it, not measured. */
  readonly warmUpSeconds: number
  /** Of writes to a new cluster, before its first row. */
  readonly settleSeconds: number
  readonly watchers: number
  readonly bulkKeys: number
  readonly ttlKeys: number
  readonly fleetInstances: number
  /** For which the fleet runs, once it is registered. */
  readonly fleetSeconds: number
  /** How often the leader is ended in one round. */
  readonly failovers: number
}

/** What a job works with. */
export interface JobContext {
  readonly cluster: Cluster
  readonly workspace: Workspace
  readonly effort: Effort
  /** Rows to measure, by name. A job with several rows may be asked for some. */
  readonly wanted: ReadonlySet<string>
}

/** Rows that are measured together. */
export interface Job {
  readonly rows: readonly Row[]
  /** Whether the job needs a cluster that nothing else has used, and leaves none behind. */
  readonly ownCluster: boolean
  /** It needs what etcd and older releases lack, so only this checkout is measured. */
  readonly isOursOnly?: boolean
  run(context: JobContext): Promise<readonly Sample[]>
}

export interface SiteKind {
  /** `keys`: three members. `catalog`: one server, and Consul takes etcd's place. */
  readonly api: 'keys' | 'catalog'
  readonly hasTls: boolean
}

/** Running servers that hold services. */
export interface Site {
  readonly label: string
  /** Of the server that gets the load. It led at the start. */
  readonly url: string
  readonly login?: Login | undefined
  readonly dns?: { readonly port: number; readonly domain: string } | undefined
  /** Missing for Consul. */
  readonly cluster?: Cluster
  readonly pids: readonly number[]
  isLeading(): Promise<boolean>
  stop(): Promise<void>
}

export interface SiteContext extends Pick<JobContext, 'workspace' | 'effort'> {
  readonly site: Site
  /** Awaited between the warm-up and the measurement, where a profile begins. */
  readonly onWarm?: () => Promise<void>
}

/** A row that needs servers with services. Neighbours with the same `site` share them. */
export interface SiteJob {
  readonly rows: readonly [Row]
  readonly site: SiteKind
  /** @throws Error when an answer is wrong. */
  measure(context: SiteContext): Promise<Values>
}

/** A goal in short: `at least 2x`, `at most 50`. */
export function goalText(goal: Goal): string {
  return `${goal.bound === 'min' ? '≥' : '≤'} ${goal.limit}${goal.of === 'ratio' ? 'x' : ''}`
}
