/**
 * Runs the benchmark jobs in rounds and collects their samples. In each round, every job runs for one contender (a server being compared,
 * such as muster or etcd) and then for the other, and the contender that goes first alternates. The runner also manages the clusters that
 * jobs share.
 */
import { BenchCluster } from './cluster.ts'
import type { Contender } from './contenders.ts'
import { startDeployment } from './discovery/deployments.ts'
import type { BenchOptions } from './options.ts'
import type { BenchSample, Deployment, DeploymentJob, Job } from './row.ts'
import { warmUpCluster } from './rows/requests.ts'
import type { RoundSamples } from './table.ts'
import type { Workspace } from './workspace.ts'

/** Runs jobs and collects their samples. */
export class Runner {
  readonly #workspace: Workspace
  readonly #contenders: readonly Contender[]
  readonly #options: BenchOptions
  readonly #log: (line: string) => void
  /** The clusters that jobs share within a round, keyed by contender index. */
  readonly #sharedClusters = new Map<number, BenchCluster>()
  /** The deployments of the kind currently in use, keyed by contender index. */
  readonly #deployments = new Map<number, Deployment>()
  /** Samples indexed by contender, then by round. */
  readonly #samples: BenchSample[][][]

  constructor(
    workspace: Workspace,
    contenders: readonly Contender[],
    options: BenchOptions,
    log: (line: string) => void,
  ) {
    this.#workspace = workspace
    this.#contenders = contenders
    this.#options = options
    this.#log = log
    this.#samples = contenders.map(() => Array.from({ length: options.rounds }, () => []))
  }

  /** Runs all selected jobs in all rounds. A job that fails produces a sample with an error and no values. */
  async run(jobs: readonly (Job | DeploymentJob)[]): Promise<void> {
    const selectedJobs = jobs.filter((job) => job.rows.some((row) => this.#options.selectedRows.has(row.name)))
    for (let round = 0; round < this.#options.rounds; round++) {
      for (const job of selectedJobs) {
        const order = this.#contenders.map((_, at) => at)
        if (round % 2 === 1) order.reverse()
        for (const at of order)
          await ('deploymentKind' in job ? this.#runDeploymentJob(job, at, round) : this.#runJob(job, at, round))
        const isLastToShare = selectedJobs.findLast((one) => sharingKeyOf(one) === sharingKeyOf(job)) === job
        if (isLastToShare && sharingKeyOf(job) !== undefined) await this.#stopSharedServers()
      }
    }
  }

  /** Returns the samples of a row, with one element per contender. */
  samplesOf(row: string): readonly RoundSamples[] {
    return this.#samples.map((rounds) => rounds.map((samples) => samples.find((sample) => sample.row === row)))
  }

  async #runJob(job: Job, at: number, round: number): Promise<void> {
    const { label } = this.#contenderAt(at)
    if (job.isThisCheckoutOnly === true && label !== 'muster') return this.#skip(job, at, round)
    try {
      const cluster = job.needsOwnCluster ? await this.#startCluster(at) : await this.#sharedCluster(at)
      const { workload, selectedRows } = this.#options
      try {
        const samples = await job.run({ cluster, workspace: this.#workspace, workload, selectedRows })
        for (const sample of samples) this.#record(at, round, sample)
      } finally {
        if (job.needsOwnCluster) await cluster.stop()
      }
    } catch (error) {
      const text = error instanceof Error ? error.message : String(error)
      for (const row of job.rows) this.#record(at, round, { row: row.name, values: {}, errors: [`${label}: ${text}`] })
      await this.#sharedClusters.get(at)?.stop()
      this.#sharedClusters.delete(at)
    }
  }

  async #runDeploymentJob(job: DeploymentJob, at: number, round: number): Promise<void> {
    const [{ name: row }] = job.rows
    try {
      const deployment =
        this.#deployments.get(at) ?? (await startDeployment(job.deploymentKind, this.#contenderAt(at), this.#workspace))
      if (deployment === undefined) return this.#skip(job, at, round)
      this.#deployments.set(at, deployment)
      const values = await job.measure({ deployment, workspace: this.#workspace, workload: this.#options.workload })
      if (!job.stopsLeader && !(await deployment.hasSameLeader())) throw new Error('the leader changed under load')
      this.#record(at, round, { row, values, errors: [] })
    } catch (error) {
      this.#record(at, round, { row, values: {}, errors: [error instanceof Error ? error.message : String(error)] })
      await this.#deployments.get(at)?.stop()
      this.#deployments.delete(at)
    }
  }

  #skip({ rows }: Job | DeploymentJob, at: number, round: number): void {
    for (const { name } of rows)
      this.#samples[at]?.[round]?.push({ row: name, values: {}, errors: [], isSkipped: true })
  }

  #record(at: number, round: number, sample: BenchSample): void {
    this.#samples[at]?.[round]?.push(sample)
    const numbers = Object.entries(sample.values).map(([id, value]) => `${id} ${value.toFixed(value < 100 ? 2 : 0)}`)
    const errors = sample.errors.map((error) => ` ERROR ${error}`).join('')
    const { label } = this.#deployments.get(at) ?? this.#contenderAt(at)
    this.#log(`round ${round + 1} ${sample.row} ${label}: ${numbers.join(', ')}${errors}`)
  }

  async #sharedCluster(at: number): Promise<BenchCluster> {
    const running = this.#sharedClusters.get(at)
    if (running !== undefined) return running
    const cluster = await this.#startCluster(at)
    this.#sharedClusters.set(at, cluster)
    await warmUpCluster(cluster, this.#workspace, this.#options.workload.clusterWarmUpSeconds)
    return cluster
  }

  async #stopSharedServers(): Promise<void> {
    await Promise.all(
      [...this.#sharedClusters.values(), ...this.#deployments.values()].map((servers) => servers.stop()),
    )
    this.#deployments.clear()
    this.#sharedClusters.clear()
  }

  #startCluster(at: number): Promise<BenchCluster> {
    return BenchCluster.start(this.#contenderAt(at), this.#workspace)
  }

  #contenderAt(at: number): Contender {
    const found = this.#contenders[at]
    if (found === undefined) throw new Error(`there is no contender ${at}`)
    return found
  }
}

/** Returns a key that is equal for all jobs that share their servers. */
function sharingKeyOf(job: Job | DeploymentJob): DeploymentJob['deploymentKind'] | 'cluster' | undefined {
  if ('deploymentKind' in job) return job.deploymentKind
  return job.needsOwnCluster ? undefined : 'cluster'
}

/** Describes the rounds, durations and sizes of the run, for the header of the report. */
export function formatWorkload({ workload, rounds }: BenchOptions): string {
  const { seconds, warmUpSeconds, bulkKeys, watchers } = workload
  const times = `${seconds} s each after ${warmUpSeconds} s of warm-up; shared clusters first settle for ${workload.clusterWarmUpSeconds} s`
  return `${rounds} rounds, ${times}; ${bulkKeys} keys, ${watchers} watchers`
}
