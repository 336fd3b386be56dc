/**
 * Types shared by the benchmarks, the runner and the results table. Each benchmark is a row of the table, with metrics and goals. A
 * contender is one of the servers being compared, such as muster or etcd.
 */
import type { BenchLogin } from './clients/requests.ts'
import type { BenchCluster } from './cluster.ts'
import type { Workspace } from './workspace.ts'

/** A limit on the first contender's value, or on the ratio of its value to the other contender's. */
export interface Goal {
  readonly of: 'value' | 'ratio'
  readonly bound: 'min' | 'max'
  readonly limit: number
}

/** One metric of a benchmark. */
export interface BenchMetric {
  /** The metric's key in samples and in the JSON file. It ends with the unit. */
  readonly id: string
  readonly label: string
  readonly digits: number
  readonly goal?: Goal
}

/** One benchmark, shown as a row of the results table. */
export interface BenchRow {
  /** The name used with `--only`. */
  readonly name: string
  readonly title: string
  readonly metrics: readonly BenchMetric[]
}

/** Measured values, keyed by metric id. */
export type MetricValues = Readonly<Record<string, number>>

/** The result of one run of a benchmark. */
export interface BenchSample {
  readonly row: string
  readonly values: MetricValues
  /** Error messages. Empty if the run succeeded. */
  readonly errors: readonly string[]
  /** Whether the benchmark was skipped because it does not apply to this contender. */
  readonly isSkipped?: boolean
}

/** The durations and sizes that the benchmarks use. */
export interface Workload {
  /** The duration of the load in one measurement. */
  readonly seconds: number
  /** The duration of the unmeasured load before each measurement. */
  readonly warmUpSeconds: number
  /** How long a new cluster receives writes before its first benchmark. */
  readonly clusterWarmUpSeconds: number
  readonly watchers: number
  readonly bulkKeys: number
  readonly ttlKeys: number
  readonly fleetInstances: number
  /** How long the fleet of simulated agents runs after all its service instances are registered. */
  readonly fleetSeconds: number
  /** How many times the leader is stopped in one round. */
  readonly failovers: number
}

/** The arguments passed to a job. */
export interface JobContext {
  readonly cluster: BenchCluster
  readonly workspace: Workspace
  readonly workload: Workload
  /** The names of the rows to measure. These may include only some of a job's rows. */
  readonly selectedRows: ReadonlySet<string>
}

/** Rows that are measured together. */
export interface Job {
  readonly rows: readonly BenchRow[]
  /** Whether the job needs a fresh cluster, which is stopped after the job. */
  readonly needsOwnCluster: boolean
  /** Whether the job needs features that etcd and older releases lack. If so, only this checkout is measured. */
  readonly isThisCheckoutOnly?: boolean
  run(context: JobContext): Promise<readonly BenchSample[]>
}

export interface DeploymentKind {
  /** `keys` runs three members. `catalog` runs one server and compares with Consul instead of etcd. */
  readonly api: 'keys' | 'catalog'
  readonly hasTls: boolean
}

/** Running servers with registered services, for the service discovery benchmarks. */
export interface Deployment {
  readonly label: string
  /** The URL of the server that receives the load. It was the leader at the start. */
  readonly url: string
  readonly login?: BenchLogin | undefined
  readonly dns?: { readonly port: number; readonly domain: string } | undefined
  /** Missing for Consul. */
  readonly cluster?: BenchCluster
  readonly pids: readonly number[]
  hasSameLeader(): Promise<boolean>
  stop(): Promise<void>
}

export interface DeploymentContext extends Pick<JobContext, 'workspace' | 'workload'> {
  readonly deployment: Deployment
  /** Awaited between the warm-up and the measurement. The profiler starts here. */
  readonly onWarmedUp?: () => Promise<void>
}

/** A benchmark that needs servers with registered services. Consecutive jobs with the same `deploymentKind` share the servers. */
export interface DeploymentJob {
  readonly rows: readonly [BenchRow]
  readonly deploymentKind: DeploymentKind
  /** @throws Error if a response is incorrect. */
  measure(context: DeploymentContext): Promise<MetricValues>
}

/** Formats a goal, such as `≥ 2x` or `≤ 50`. */
export function formatGoal(goal: Goal): string {
  return `${goal.bound === 'min' ? '≥' : '≤'} ${goal.limit}${goal.of === 'ratio' ? 'x' : ''}`
}
