/**
 * Tests how the end of the leader's process affects clients.
 *
 * If the leader is killed, the other members elect a new one without waiting for the election timeout. If it shuts down gracefully, a write
 * fails only when its connection is closed. The benchmark's `kill9` and `sigterm` rows measure the duration.
 */

import { setTimeout as wait } from 'node:timers/promises'
import { describe, expect, test } from 'vitest'
import { ChangingCluster } from '../../support/changing-cluster.ts'
import type { Cluster } from '../../support/cluster.ts'
import { eventually } from '../../support/eventually.ts'
import { putOnce, type Write, WriteLoad } from '../../support/write-load.ts'

/** Longer than the test waits for writes to go on, so it fails if members wait for this. */
const ELECTION_TIMEOUT_MS = 50_000
/** A fresh write through each survivor begins this often, whatever became of the ones before. */
const PACE_MS = 10
/** Acknowledged writes before and after the event. */
const WRITES_AROUND = 200

/** One founds it and two join, because three founders would wait for the timeout before their first election. */
async function startPatientCluster(): Promise<Cluster> {
  const args = ['--election-timeout', String(ELECTION_TIMEOUT_MS)]
  const cluster = await ChangingCluster.start(['m1'], args)
  const founder = await cluster.leader()
  for (const name of ['m2', 'm3']) await (await cluster.add(name, founder, args)).start()
  for (const { url } of cluster.members) {
    const status = () => cluster.client.json(url, '/muster/v1/status')
    await expect.poll(status).toMatchObject({ learners: [] })
  }
  return cluster
}

/** Begins writes at a steady pace without waiting for answers, until told to stop. */
class SteadyWrites {
  readonly writes: Write[] = []
  readonly #pending = new Set<Promise<void>>()
  readonly #loop: Promise<void>
  #stopped = false

  constructor(cluster: Cluster, urls: readonly string[]) {
    this.#loop = this.#run(cluster, urls)
  }

  async stop(): Promise<void> {
    this.#stopped = true
    await this.#loop
    await Promise.all(this.#pending)
  }

  async #run({ client }: Cluster, urls: readonly string[]): Promise<void> {
    for (let n = 0; !this.#stopped; n++) {
      for (const [at, url] of urls.entries()) {
        const pending = putOnce(client, url, `/steady/${at}-${n % 50}`, String(n)).then((write) => {
          this.writes.push(write)
          this.#pending.delete(pending)
        })
        this.#pending.add(pending)
      }
      await wait(PACE_MS)
    }
  }
}

/** Kills the leader and tells which writes through the survivors failed. */
async function crashLeader(cluster: Cluster) {
  const leader = await cluster.leader()
  const urls = cluster.urls.filter((url) => url !== leader.url)
  const steady = new SteadyWrites(cluster, urls)
  const acknowledged = () => steady.writes.filter(({ fate }) => fate === 'acknowledged').length
  await eventually('writes before', () => acknowledged() >= WRITES_AROUND)
  await leader.kill()
  const before = acknowledged()
  await eventually('writes after', () => acknowledged() >= before + WRITES_AROUND)
  await steady.stop()
  return steady.writes.filter(({ fate }) => fate !== 'acknowledged')
}

describe('leader failover', () => {
  test('after kill -9, failover does not wait for the election timeout and no write to a survivor fails', async () => {
    const failed = await crashLeader(await startPatientCluster())
    expect(failed).toEqual([])
  })

  test('on SIGTERM under load the leader exits cleanly, and only writes on closed connections fail', async () => {
    const cluster = await startPatientCluster()
    const leader = await cluster.leader()
    const { client, urls } = cluster
    const load = new WriteLoad({ client, urls, directory: '/load', writersPerMember: 10, keysPerWriter: 10, paceMs: 1 })
    const acknowledged = () => load.of('acknowledged').length
    await eventually('writes before', () => acknowledged() >= WRITES_AROUND)

    const exit = await leader.terminate()
    const before = acknowledged()
    await eventually('writes after', () => acknowledged() >= before + WRITES_AROUND)
    await load.stop()

    const survivors = load.writes.filter(({ url }) => url !== leader.url)
    expect(exit).toEqual({ code: 0, signal: null })
    expect(survivors.filter(({ fate }) => fate !== 'acknowledged')).toEqual([])
    const leaving = load.writes.filter(({ url }) => url === leader.url)
    expect(leaving.filter(({ fate, answered }) => answered && fate !== 'acknowledged')).toEqual([])
    expect(leader.child.stderr).toMatch(/handing leadership over/)

    // What was acknowledged by the one that left is there.
    const last = leaving.filter(({ fate }) => fate === 'acknowledged').at(-1)
    const kept = await client.get(survivors[0]?.url ?? '', last?.key ?? '', { quorum: true })
    expect(kept.body?.node?.modifiedIndex).toBeGreaterThanOrEqual(last?.index ?? Number.NaN)
    await leader.start()
    await cluster.untilEqual()
  })
})
