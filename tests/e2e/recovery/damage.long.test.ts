/**
 * Repeatedly corrupts one member's data at random, in clusters of real processes under writes. No acknowledged write is lost, no wrong
 * value is served, and `--damaged-data=rejoin` alone repairs the cluster.
 *
 * Each case is the worst that a three-member cluster must survive: one member is down while the other two acknowledge writes, then the data
 * of one of those two is corrupted, and both stopped members restart at once. `E2E_DAMAGES` sets the number of cases (default 100), and
 * `TEST_SEED` the first seed.
 */

import { expect, test } from 'vitest'
import { type Cluster, startCluster } from '../../support/cluster.ts'
import { randomFrom } from '../../support/fence-rig.ts'
import type { MemberProcess } from '../../support/member-process.ts'
import { damageAtRandom } from '../../support/random-damage.ts'
import { SEED } from '../../support/search.ts'

const CASES = Number(process.env['E2E_DAMAGES'] ?? 100)
const CASE_MS_MAX = 60_000

/** Written while one member is down, in each case. */
const WRITES = 25
/** Written again and again, so that old values are there to be mistaken for new ones. */
const KEYS = 200

/** Changes of office and of members take a second less each. */
const HASTY = ['--heartbeat-interval=40', '--election-timeout=400']

/** Every key as `member` serves it. */
async function keysOf(cluster: Cluster, member: MemberProcess): Promise<ReadonlyMap<string, string>> {
  const { body } = await cluster.client.get(member.url, '/d', { recursive: true })
  return new Map((body?.node?.nodes ?? []).map((node) => [node.key ?? '', node.value ?? '']))
}

/** Cases come one after the other on each of so many clusters, which mostly wait: for elections, and for votes that are given. */
const CLUSTERS = 2

/** Damages one member after the other of a cluster, with the numbers of `seeds`. @returns how many rejoined. */
async function damageEach(seeds: readonly number[]): Promise<number> {
  const cluster = await startCluster({ args: ['--damaged-data=rejoin', ...HASTY] })
  const acknowledged = new Map<string, string>()
  let count = 0
  let rejoined = 0
  for (const seed of seeds) {
    const random = randomFrom(seed)
    const [down, damaged, whole] = cluster.members
      .map((member) => ({ member, place: random() }))
      .sort((a, b) => a.place - b.place)
      .map(({ member }) => member) as [MemberProcess, MemberProcess, MemberProcess]
    await down.kill()
    await cluster.leader()
    for (let write = 0; write < WRITES; write++) {
      const key = `/d/${count % KEYS}`
      const { status } = await cluster.client.put(whole.url, key, { value: `${count}` })
      expect([200, 201]).toContain(status)
      acknowledged.set(key, `${count++}`)
    }
    await damaged.kill()
    const what = `seed ${seed}: ${damaged.name}: ${await damageAtRandom(damaged.spec.dataDir, random)}`
    try {
      await cluster.start()
      await cluster.untilEqual()
      for (const member of cluster.members) expect(await keysOf(cluster, member)).toEqual(acknowledged)
    } catch (error) {
      throw new Error(`TEST_SEED=${seed} E2E_DAMAGES=1 does this again, on younger data. ${what}`, { cause: error })
    }
    if (/has rejoined the cluster/.test(damaged.child.stderr)) rejoined++
  }
  const { members } = (await cluster.client.json(cluster.urls[0] ?? '', '/v2/members')) as { members: unknown[] }
  expect(members).toHaveLength(3)
  return rejoined
}

test(
  `no acknowledged write is lost in ${CASES} cases of random corruption of one member's data`,
  async () => {
    const seeds = Array.from({ length: CASES }, (_, at) => SEED + at)
    const lanes = Array.from({ length: Math.min(CLUSTERS, CASES) }, (_, lane) =>
      damageEach(seeds.filter((_seed, at) => at % CLUSTERS === lane)),
    )
    const rejoined = (await Promise.all(lanes)).reduce((sum, each) => sum + each, 0)
    console.info(`${CASES} cases from TEST_SEED=${SEED}: ${rejoined} rejoined, the others started as they were`)
    expect(rejoined).toBeGreaterThan(CASES / 10 - 1)
  },
  CASES * CASE_MS_MAX,
)
