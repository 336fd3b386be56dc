/**
 * Types shared by the benchmarks, the runner and the results table. Each benchmark is a row of the table, with metrics. A
 * contender is one of the servers being compared, such as muster or etcd.
 */
import type { BenchLogin } from './clients/requests.ts'
import type { BenchCluster } from './cluster.ts'
import type { Workspace } from './workspace.ts'

/** One metric of a benchmark. */
export interface BenchMetric {
  /** The metric's key in samples and in the JSON file. It ends with the unit. */
  readonly id: string
  readonly label: string
  readonly digits: number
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
  /** How long a cluster is left alone, in the rows that measure it at rest. */
  readonly idleSeconds: number
  readonly watchers: number
  readonly bulkKeys: number
  readonly ttlKeys: number
  readonly fleetInstances: number
  readonly instancesPerAgent: number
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
  /** `keys` runs three members. `catalog` runs one server and compares with Consul instead of etcd. `v3` compares three members with today's etcd. */
  readonly api: 'keys' | 'catalog' | 'v3'
  readonly hasTls: boolean
}

/** Running servers with registered services, for the service discovery benchmarks. */
export interface Deployment {
  readonly label: string
  /** The URL of the server that receives the load. It was the leader at the start. */
  readonly url: string
  readonly login?: BenchLogin | undefined
  readonly dns?: { readonly port: number; readonly domain: string } | undefined
  /** Only in the comparison with today's etcd. */
  readonly tls?: { readonly ca: string; readonly followerUrls: readonly string[] }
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
  /** Otherwise a change of the leader spoils the measurement. */
  readonly stopsLeader?: boolean
  /** @throws Error if a response is incorrect. */
  measure(context: DeploymentContext): Promise<MetricValues>
}
