/**
 * What it costs clients when the leader's process ends.
 *
 * If it is killed, the others elect a leader without waiting for the election timeout. If it is told to stop, a write fails only when its
 * connection is closed. The rows `kill9` and `sigterm` of the benchmark measure the milliseconds.
 */
import { setTimeout as wait } from 'node:timers/promises'
import { describe, expect, test } from 'vitest'
import { type Cluster, clusterOfFile } from '../support/cluster.ts'
import { eventually } from '../support/eventually.ts'
import { putOnce, type Write, WriteLoad } from '../support/write-load.ts'

/** Much longer than a failover takes on a slow machine, so the test can tell whether members waited for it. */
const ELECTION_TIMEOUT_MS = 5_000
const STOP_MS_MAX = 5_000
/** A fresh write through each survivor begins this often, whatever became of the ones before. */
const PACE_MS = 10
/** Acknowledged writes before and after the event. */
const WRITES_AROUND = 200

const clusterOf = clusterOfFile({ args: ['--election-timeout', String(ELECTION_TIMEOUT_MS)] })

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

/** Kills the leader and says for how long no write through a survivor succeeded. */
async function measureCrash(cluster: Cluster) {
  const leader = await cluster.leader()
  const urls = cluster.urls.filter((url) => url !== leader.url)
  const steady = new SteadyWrites(cluster, urls)
  const acknowledged = () => steady.writes.filter(({ fate }) => fate === 'acknowledged').length
  await eventually('writes before', () => acknowledged() >= WRITES_AROUND)
  const killedMs = performance.now()
  await leader.kill()
  const before = acknowledged()
  await eventually('writes after', () => acknowledged() >= before + WRITES_AROUND)
  await steady.stop()
  const outages = urls.map((url) => {
    const successes = steady.writes.filter((write) => {
      return write.url === url && write.fate === 'acknowledged' && write.startedMs >= killedMs
    })
    return Math.min(...successes.map(({ endedMs }) => endedMs)) - killedMs
  })
  const begun = steady.writes.filter(({ startedMs }) => startedMs >= killedMs - 1_000)
  return {
    leader,
    /** Of the survivor that was slower. */
    outageMs: Math.max(...outages),
    longestWaitMs: Math.max(...begun.map(({ startedMs, endedMs }) => endedMs - startedMs)),
    failed: steady.writes.filter(({ fate }) => fate !== 'acknowledged'),
  }
}

describe('losing the leader', () => {
  test('kill -9 costs no election timeout, and no write through a survivor fails', async () => {
    const { leader, outageMs, longestWaitMs, failed } = await measureCrash(clusterOf())
    await leader.start()
    expect(failed).toEqual([])
    expect(outageMs).toBeLessThan(ELECTION_TIMEOUT_MS / 2)
    expect(longestWaitMs).toBeLessThan(ELECTION_TIMEOUT_MS / 2)
  })

  test('SIGTERM under load ends in order, and fails no write but those whose connection it closed', async () => {
    const cluster = clusterOf()
    const leader = await cluster.leader()
    const { client, urls } = cluster
    const load = new WriteLoad({ client, urls, directory: '/load', writersPerMember: 10, keysPerWriter: 10, paceMs: 1 })
    const acknowledged = () => load.of('acknowledged').length
    await eventually('writes before', () => acknowledged() >= WRITES_AROUND)

    const toldMs = performance.now()
    const exit = await leader.terminate()
    const stopMs = performance.now() - toldMs
    const before = acknowledged()
    await eventually('writes after', () => acknowledged() >= before + WRITES_AROUND)
    await load.stop()

    const survivors = load.writes.filter(({ url }) => url !== leader.url)
    const gapMs = longestGapMs(survivors.filter(({ endedMs }) => endedMs >= toldMs))
    console.log(
      `SIGTERM of the leader: gone after ${stopMs.toFixed(0)} ms, longest gap between writes ${gapMs.toFixed(0)} ms`,
    )
    expect(exit).toEqual({ code: 0, signal: null })
    expect(stopMs).toBeLessThan(STOP_MS_MAX)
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

/** The longest time between two answers. */
function longestGapMs(writes: readonly Write[]): number {
  const ends = writes.map(({ endedMs }) => endedMs).sort((a, b) => a - b)
  return Math.max(0, ...ends.slice(1).map((endMs, at) => endMs - (ends[at] ?? endMs)))
}
