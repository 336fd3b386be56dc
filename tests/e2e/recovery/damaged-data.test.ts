/**
 * Tests real members with damaged data. Such a member either exits with recovery instructions or rejoins automatically, and never spreads
 * the damage.
 */
import { mkdir, readdir, rm, stat, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { describe, expect, onTestFailed, onTestFinished, test } from 'vitest'
import { readContents } from '../../../src/disk/backup/contents.ts'
import { MusterClient } from '../../../src/entry/client.ts'
import { TestAuthority } from '../../support/certificates.ts'
import { ChangingCluster } from '../../support/changing-cluster.ts'
import { Cluster } from '../../support/cluster.ts'
import { emptyTables } from '../../support/damage.ts'
import { noise, seeded, valuesOf } from '../../support/data-damage.ts'
import { eventually } from '../../support/eventually.ts'
import { MemberProcess, planMembers } from '../../support/member-process.ts'
import { filesOf, flipBit, flipIn } from '../../support/random-damage.ts'
import { scratchDir } from '../../support/scratch.ts'
import { WriteLoad } from '../../support/write-load.ts'

const REJOIN = '--damaged-data=rejoin'

async function clusterOf(names: readonly string[], args: readonly string[]) {
  const cluster = await ChangingCluster.start(names, args)
  const members = cluster.members as [MemberProcess, MemberProcess, MemberProcess]
  await eventually('everybody is known by name', async () =>
    (await cluster.listed(members[0])).every(({ name }) => name !== ''),
  )
  return { cluster, members }
}

/** A load through `members`, and the check that what it was promised is there. */
function loadOn(cluster: ChangingCluster, members: readonly MemberProcess[]) {
  const { client } = cluster
  const urls = members.map(({ url }) => url)
  const load = new WriteLoad({ client, urls, directory: '/load', writersPerMember: 2, keysPerWriter: 1e9, paceMs: 2 })
  const busy = async (): Promise<void> => {
    const from = load.of('acknowledged').length
    await eventually('acknowledged writes', () => load.of('acknowledged').length >= from + 100)
  }
  const isKept = async (): Promise<void> => {
    await load.stop()
    await cluster.untilEqual()
    for (const { url } of cluster.running) {
      const { body } = await client.get(url, '/load', { recursive: true })
      const kept = new Map(body?.node?.nodes?.flatMap(({ nodes }) => nodes ?? []).map((node) => [node.key, node.value]))
      const lost = load.of('acknowledged').filter(({ key, value }) => kept.get(key) !== value)
      expect(lost).toEqual([])
    }
  }
  return { load, busy, isKept }
}

describe('one of three members whose data was damaged while it was down', () => {
  test('rejoins automatically under a new id while writes continue, and no write is lost', async () => {
    const { cluster, members } = await clusterOf(['m1', 'm2', 'm3'], [REJOIN])
    const [m1, m2, m3] = members
    const { busy, isKept } = loadOn(cluster, [m1, m2])
    await busy()
    const before = await cluster.listed(m1)
    await m3.kill()
    await emptyTables(m3.spec.dataDir)
    await m3.start()
    await busy()
    await isKept()
    const after = await cluster.listed(m1)
    expect(after.map(({ name, peerURLs, clientURLs }) => ({ name, peerURLs, clientURLs }))).toEqual(
      expect.arrayContaining(before.map(({ name, peerURLs, clientURLs }) => ({ name, peerURLs, clientURLs }))),
    )
    expect(after).toHaveLength(3)
    const idIn = (list: typeof before) => list.find(({ name }) => name === 'm3')?.id
    expect(idIn(after)).not.toBe(idIn(before))
    expect(await readdir(join(m3.spec.dataDir, 'damaged'))).toHaveLength(1)
    // It votes: the cluster can do without another one.
    await m1.kill()
    expect((await cluster.client.put(m3.url, '/k', { value: 'by m2 and m3' })).status).toBe(201)
  })

  test('exits by default with a one-line recovery hint, and causes no election', async () => {
    const { cluster, members } = await clusterOf(['m1', 'm2', 'm3'], [])
    const [m1, , m3] = members
    await m3.kill()
    await emptyTables(m3.spec.dataDir)
    await cluster.leader()
    const { term } = (await cluster.client.json(m1.url, '/muster/v1/status')) as { term: number }
    for (let start = 0; start < 3; start++) {
      m3.spawn()
      expect((await m3.child.exited).code).toBe(1)
      expect(m3.child.stderr.trim()).toMatch(
        /^musterd: the data of this member are damaged, and .*missing.*: .*m3\/db\/store\/keys-\d+\S*: .*start it with --damaged-data=rejoin/,
      )
      expect(m3.child.stderr.trim().split('\n')).toHaveLength(1)
    }
    expect(await cluster.client.json(m1.url, '/muster/v1/status')).toMatchObject({ term })
    const healing = new MemberProcess({ ...m3.spec, args: [REJOIN] })
    try {
      await healing.start()
      await cluster.untilEqual()
    } finally {
      await healing.kill()
    }
  })

  test('also rejoins when its database or its whole data directory is missing', async () => {
    const { cluster, members } = await clusterOf(['m1', 'm2', 'm3'], [REJOIN])
    const [m1, m2, m3] = members
    for (const gone of ['db', '.']) {
      await m3.kill()
      await rm(join(m3.spec.dataDir, gone), { recursive: true })
      await cluster.client.put(m1.url, '/k', { value: gone })
      await m3.start()
      await cluster.untilEqual()
    }
    expect(await cluster.listed(m2)).toHaveLength(3)
  })

  test('resumes rejoining after being killed at each step', async () => {
    const { cluster, members } = await clusterOf(['m1', 'm2', 'm3'], [REJOIN])
    const [m1, , m3] = members
    for (let write = 0; write < 50; write++) await cluster.client.put(m1.url, `/k/${write}`, { value: write })
    await m3.kill()
    await emptyTables(m3.spec.dataDir)
    for (const step of [/this member asks to rejoin/, /has rejoined the cluster/]) {
      m3.spawn()
      await m3.child.untilOutput(step)
      await m3.kill()
    }
    // As if it had ended between the move of the old files and the first rows of the new.
    await rm(join(m3.spec.dataDir, 'db'), { recursive: true })
    await m3.start()
    await cluster.untilEqual()
    const { learners } = (await cluster.client.json(m1.url, '/muster/v1/status')) as { learners: unknown[] }
    expect(learners).toEqual([])
    expect(await cluster.listed(m1)).toHaveLength(3)
  })

  test('waits without changing anything until the other members have a quorum', async () => {
    const { cluster, members } = await clusterOf(['m1', 'm2', 'm3'], [REJOIN])
    const [m1, m2, m3] = members
    const before = await cluster.listed(m1)
    await Promise.all([m2.kill(), m3.kill()])
    await emptyTables(m3.spec.dataDir)
    m3.spawn()
    await m3.child.untilOutput(/waits to rejoin .*the running members are not a majority/)
    expect(await cluster.listed(m1)).toEqual(before)
    expect(await readdir(m3.spec.dataDir)).not.toContain('damaged')
    await m2.start()
    await m3.untilReady()
    await cluster.untilEqual()
  })

  test('rejoins when peer TLS and authentication are enabled', async () => {
    const folder = await scratchDir()
    const authority = new TestAuthority()
    const plans = await planMembers(['m1', 'm2', 'm3'], folder)
    const members: MemberProcess[] = []
    for (const plan of plans) {
      const own = join(folder, `${plan.name}-certificates`)
      await mkdir(own)
      const { certFile, keyFile, trustedCaFile } = await authority.writeSide(own)
      const peer = `https://127.0.0.1:${plan.peerPort}`
      const args = [
        ...[REJOIN, `--listen-peer-urls=${peer}`, `--initial-advertise-peer-urls=${peer}`, '--peer-client-cert-auth'],
        ...[`--peer-cert-file=${certFile}`, `--peer-key-file=${keyFile}`, `--peer-trusted-ca-file=${trustedCaFile}`],
      ]
      const initialCluster = plan.initialCluster?.replaceAll('http:', 'https:') ?? ''
      members.push(new MemberProcess({ ...plan, initialCluster, args }))
    }
    const cluster = new Cluster(members, folder)
    onTestFinished(() => cluster.end())
    onTestFailed(() => cluster.report())
    await cluster.start()
    const [m1, , m3] = members as [MemberProcess, MemberProcess, MemberProcess]
    await using root = new MusterClient({ endpoints: [m1.url], auth: 'root:r' })
    expect((await root.request('PUT', '/v2/auth/users/root', { body: { user: 'root', password: 'r' } })).status).toBe(
      201,
    )
    expect((await root.request('PUT', '/v2/auth/enable')).status).toBe(200)
    await root.set('/k', 'kept')
    await m3.kill()
    await emptyTables(m3.spec.dataDir)
    await m3.start()
    await using there = new MusterClient({ endpoints: [m3.url], auth: 'root:r' })
    expect((await there.get('/k')).node.value).toBe('kept')
    await using stranger = new MusterClient({ endpoints: [m3.url] })
    expect((await stranger.request('GET', '/v2/auth/users')).status).toBe(401)
  })
})

describe('disk corruption that loses no data', () => {
  /** Three members that were stopped in order, so that their checkpoints hold all keys. */
  async function stoppedWithKeys(args: readonly string[]) {
    const { cluster, members } = await clusterOf(['m1', 'm2', 'm3'], args)
    const random = seeded(1)
    const values = new Map(Array.from({ length: 300 }, (_, at) => [`/keep/${at}`, noise(random, 256)]))
    await Promise.all([...values].map(([key, value]) => cluster.client.put(members[0].url, key, { value })))
    await cluster.untilEqual()
    await Promise.all(members.map((member) => member.terminate()))
    const expectKeys = async ({ url }: MemberProcess): Promise<void> => {
      const { body } = await cluster.client.get(url, '/keep', { quorum: true })
      expect(new Map(body?.node?.nodes?.map(({ key, value }) => [key, value]))).toEqual(values)
    }
    return { cluster, members, values, expectKeys }
  }

  test('corruption on running members is repaired, and reaches neither a backup nor a rejoining member', async () => {
    // With so short a log, the one that rejoins needs a snapshot.
    const { cluster, members, values, expectKeys } = await stoppedWithKeys([REJOIN, '--snapshot-count=16'])
    const [m1, m2, m3] = members
    await cluster.start()
    const lost = values.get('/keep/290') ?? ''
    for (const { spec } of [m1, m2])
      await flipIn(spec.dataDir, 'journal', lost).catch(() => flipIn(spec.dataDir, 'table', lost))
    await m3.kill()
    await emptyTables(m3.spec.dataDir)
    await m3.start()
    await cluster.untilEqual()
    await expectKeys(m3)
    for (const member of [m1, m2]) {
      await using client = new MusterClient({ endpoints: [member.url] })
      const file = join(cluster.folder, `${member.name}.snap`)
      await writeFile(file, (await client.openBackup()).bytes)
      expect(valuesOf((await readContents(file)).store)).toEqual(values)
      await member.child.untilOutput(
        /the data on the disk are intact again|the checkpoint is damaged: it is being rewritten/,
      )
    }
    await Promise.all(members.map((member) => member.terminate()))
    await cluster.start()
    for (const member of members) await expectKeys(member)
    for (const { output } of [m1, m2]) expect(output).not.toMatch(/this member asks to rejoin/)
  })

  test('corruption in unused padding bytes on all three members does not prevent startup', async () => {
    const { cluster, members, expectKeys } = await stoppedWithKeys([])
    for (const { dataDir } of members.map(({ spec }) => spec)) {
      // Records and the places of the mark are filled up to whole sectors.
      for (const name of [...(await filesOf(dataDir, 'last segment')), ...(await filesOf(dataDir, 'mark'))]) {
        const path = join(dataDir, name)
        await flipBit(path, (await stat(path)).size - 1)
      }
    }
    await cluster.start()
    for (const member of members) await expectKeys(member)
  })
})
