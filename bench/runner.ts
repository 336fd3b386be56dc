/**
 * The order of things: rounds, and within a round every job for one contender and then for the other, the first turn
 * changing from round to round. Owns the clusters that jobs share; keeps what was measured.
 */
import { Cluster } from './cluster.ts'
import type { Contender } from './contenders.ts'
import { startSite } from './discovery/sites.ts'
import type { BenchOptions } from './options.ts'
import type { Job, Sample, Site, SiteJob } from './row.ts'
import { settle } from './rows/requests.ts'
import type { Samples } from './table.ts'
import type { Workspace } from './workspace.ts'

/** Runs jobs and collects their samples. */
export class Runner {
  readonly #workspace: Workspace
  readonly #contenders: readonly Contender[]
  readonly #options: BenchOptions
  readonly #say: (line: string) => void
  /** Clusters that jobs share within a round, by the contender's place. */
  readonly #shared = new Map<number, Cluster>()
  /** The same for the sites of the kind that is in use. */
  readonly #sites = new Map<number, Site>()
  /** By contender, then by round. */
  readonly #samples: Sample[][][]

  constructor(
    workspace: Workspace,
    contenders: readonly Contender[],
    options: BenchOptions,
    say: (line: string) => void,
  ) {
    this.#workspace = workspace
    this.#contenders = contenders
    this.#options = options
    this.#say = say
    this.#samples = contenders.map(() => Array.from({ length: options.rounds }, () => []))
  }

  /** Runs all wanted jobs in all rounds. A job that fails becomes a sample with an error and no numbers. */
  async run(jobs: readonly (Job | SiteJob)[]): Promise<void> {
    const wanted = jobs.filter((job) => job.rows.some((row) => this.#options.wanted.has(row.name)))
    for (let round = 0; round < this.#options.rounds; round++) {
      for (const job of wanted) {
        const order = this.#contenders.map((_, at) => at)
        if (round % 2 === 1) order.reverse()
        for (const at of order) await ('site' in job ? this.#runAtSite(job, at, round) : this.#runJob(job, at, round))
        const isLastShared = wanted.findLast((one) => sharedBy(one) === sharedBy(job)) === job
        if (isLastShared && sharedBy(job) !== undefined) await this.#stopShared()
      }
    }
  }

  /** What was measured of a row: an element a contender. */
  samplesOf(row: string): readonly Samples[] {
    return this.#samples.map((rounds) => rounds.map((samples) => samples.find((sample) => sample.row === row)))
  }

  async #runJob(job: Job, at: number, round: number): Promise<void> {
    const { label } = this.#contender(at)
    if (job.isOursOnly === true && label !== 'muster') return this.#skip(job, at, round)
    try {
      const cluster = job.ownCluster ? await this.#start(at) : await this.#sharedCluster(at)
      const { effort, wanted } = this.#options
      try {
        const samples = await job.run({ cluster, workspace: this.#workspace, effort, wanted })
        for (const sample of samples) this.#note(at, round, sample)
      } finally {
        if (job.ownCluster) await cluster.stop()
      }
    } catch (error) {
      const text = error instanceof Error ? error.message : String(error)
      for (const row of job.rows) this.#note(at, round, { row: row.name, values: {}, errors: [`${label}: ${text}`] })
      await this.#shared.get(at)?.stop()
      this.#shared.delete(at)
    }
  }

  async #runAtSite(job: SiteJob, at: number, round: number): Promise<void> {
    const [{ name: row }] = job.rows
    try {
      const site = this.#sites.get(at) ?? (await startSite(job.site, this.#contender(at), this.#workspace))
      if (site === undefined) return this.#skip(job, at, round)
      this.#sites.set(at, site)
      const values = await job.measure({ site, workspace: this.#workspace, effort: this.#options.effort })
      if (!(await site.isLeading())) throw new Error('the leader changed under load')
      this.#note(at, round, { row, values, errors: [] })
    } catch (error) {
      this.#note(at, round, { row, values: {}, errors: [error instanceof Error ? error.message : String(error)] })
      await this.#sites.get(at)?.stop()
      this.#sites.delete(at)
    }
  }

  #skip({ rows }: Job | SiteJob, at: number, round: number): void {
    for (const { name } of rows)
      this.#samples[at]?.[round]?.push({ row: name, values: {}, errors: [], isSkipped: true })
  }

  #note(at: number, round: number, sample: Sample): void {
    this.#samples[at]?.[round]?.push(sample)
    const numbers = Object.entries(sample.values).map(([id, value]) => `${id} ${value.toFixed(value < 100 ? 2 : 0)}`)
    const errors = sample.errors.map((error) => ` ERROR ${error}`).join('')
    const { label } = this.#sites.get(at) ?? this.#contender(at)
    this.#say(`round ${round + 1} ${sample.row} ${label}: ${numbers.join(', ')}${errors}`)
  }

  async #sharedCluster(at: number): Promise<Cluster> {
    const running = this.#shared.get(at)
    if (running !== undefined) return running
    const cluster = await this.#start(at)
    this.#shared.set(at, cluster)
    await settle(cluster, this.#workspace, this.#options.effort.settleSeconds)
    return cluster
  }

  async #stopShared(): Promise<void> {
    await Promise.all([...this.#shared.values(), ...this.#sites.values()].map((servers) => servers.stop()))
    this.#sites.clear()
    this.#shared.clear()
  }

  #start(at: number): Promise<Cluster> {
    return Cluster.start(this.#contender(at), this.#workspace)
  }

  #contender(at: number): Contender {
    const found = this.#contenders[at]
    if (found === undefined) throw new Error(`there is no contender ${at}`)
    return found
  }
}

/** The same for all jobs that share their servers. */
function sharedBy(job: Job | SiteJob): SiteJob['site'] | 'cluster' | undefined {
  if ('site' in job) return job.site
  return job.ownCluster ? undefined : 'cluster'
}

/** How much was done, for the head of the table. */
export function effortText({ effort, rounds }: BenchOptions): string {
  const { seconds, warmUpSeconds, bulkKeys, watchers } = effort
  const times = `${seconds} s each after ${warmUpSeconds} s of warm-up; shared clusters first settle for ${effort.settleSeconds} s`
  return `${rounds} rounds, ${times}; ${bulkKeys} keys, ${watchers} watchers`
}
