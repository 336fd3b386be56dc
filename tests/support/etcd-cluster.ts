/**
 * Three real etcd processes that are replaced by three musterd processes with the same command lines and data directories.
 *
 * Starts and stops them, and provides clients that record acknowledged writes. Contains no assertions.
 */
import { onTestFailed, onTestFinished } from 'vitest'
import { Child } from './child.ts'
import { Cluster } from './cluster.ts'
import { eventually } from './eventually.ts'
import { MemberProcess, memberArgs, planMembers } from './member-process.ts'
import { scratchDir } from './scratch.ts'

export interface EtcdCluster {
  readonly etcds: readonly Child[]
  /** The same members as musterds, none of which was started. */
  readonly cluster: Cluster
}

/** Starts the etcds, and waits until they serve. */
export async function startEtcdCluster(args: readonly string[] = []): Promise<EtcdCluster> {
  const folder = await scratchDir()
  const specs = await planMembers(['one', 'two', 'three'], folder, ['--enable-v2=true', ...args])
  const etcds = specs.map((spec) => new Child('etcd', memberArgs(spec)))
  const cluster = new Cluster(
    specs.map((spec) => new MemberProcess(spec)),
    folder,
  )
  onTestFinished(async () => {
    await Promise.all(etcds.map((etcd) => etcd.end()))
    await cluster.end()
  })
  onTestFailed(() => cluster.report())
  for (const url of cluster.urls) {
    await eventually('an etcd to serve', async () => (await fetch(`${url}/health`)).status === 200)
  }
  return { etcds, cluster }
}

/** Writes on and on, and keeps for each key the last index that was acknowledged. */
export class AcknowledgedWrites {
  readonly indexes = new Map<string, number>()
  #isOver = false
  readonly #writers: readonly Promise<void>[]

  constructor(urls: readonly string[], writers: number) {
    this.#writers = Array.from({ length: writers }, (_, at) => this.#write(urls[at % urls.length] ?? '', at))
  }

  end(): Promise<unknown> {
    this.#isOver = true
    return Promise.all(this.#writers)
  }

  /** Each writes keys of its own, one after the other, so that what an answer says is the last word on its key. */
  async #write(url: string, writer: number): Promise<void> {
    for (let at = 0; !this.#isOver; at += 1) {
      const path = `/writer${writer}/key${at % 50}`
      try {
        const body = new URLSearchParams({ value: `${at}` })
        const answer = await fetch(`${url}/v2/keys${path}`, {
          method: 'PUT',
          body,
          signal: AbortSignal.timeout(10_000),
        })
        const { node } = (await answer.json()) as { readonly node?: { readonly modifiedIndex: number } }
        if (node === undefined) break
        this.indexes.set(path, node.modifiedIndex)
      } catch {
        // This server is gone, and the fate of its last write not known.
        break
      }
    }
  }
}
