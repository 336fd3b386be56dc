/**
 * Stops three real etcd members while clients write, and restarts them as musterd with the same command lines and data directories. All
 * acknowledged writes and the membership must be preserved.
 */
import { describe, expect, test } from 'vitest'
import type { Child } from '../support/child.ts'
import type { Cluster } from '../support/cluster.ts'
import { isEtcdInstalled } from '../support/etcd.ts'
import { AcknowledgedWrites, startEtcdCluster } from '../support/etcd-cluster.ts'
import { eventually } from '../support/eventually.ts'

const WRITERS = 12

interface MembersJson {
  readonly members: readonly { readonly id: string; readonly name: string; readonly peerURLs: readonly string[] }[]
}

/** Who is in the cluster, as `url` lists them. */
async function membersAt(url: string): Promise<readonly string[]> {
  const { members } = (await (await fetch(`${url}/v2/members`)).json()) as MembersJson
  return members.map(({ id, name, peerURLs }) => `${id} ${name} ${peerURLs.join()}`).sort()
}

/** Clients write to all of them. @returns what was acknowledged, and who was there. */
async function stopUnderWrites(cluster: Cluster, stop: () => Promise<unknown>) {
  const writes = new AcknowledgedWrites(cluster.urls, WRITERS)
  await eventually('some thousand writes', () => [...writes.indexes.values()].some((index) => index > 3000), 120_000)
  const members = await membersAt(cluster.urls[0] ?? '')
  await stop()
  await writes.end()
  return { acknowledged: writes.indexes, members }
}

async function expectAll(cluster: Cluster, acknowledged: ReadonlyMap<string, number>): Promise<void> {
  await cluster.untilEqual()
  for (const url of cluster.running.map((member) => member.url)) {
    for (const [path, index] of acknowledged) {
      const { node } = (await (await fetch(`${url}/v2/keys${path}`)).json()) as { node: { modifiedIndex: number } }
      // A last write without an answer may have been made too.
      expect(node.modifiedIndex, path).toBeGreaterThanOrEqual(index)
    }
  }
}

function signalled(etcds: readonly Child[], signal: NodeJS.Signals): Promise<unknown> {
  for (const etcd of etcds) etcd.kill(signal)
  return Promise.all(etcds.map((etcd) => etcd.exited))
}

describe.skipIf(!isEtcdInstalled())('takeover of a three-member etcd 3.4 cluster (skipped without etcd)', () => {
  test('keeps the members and all acknowledged writes after every etcd is killed at once', async () => {
    const { etcds, cluster } = await startEtcdCluster(['--snapshot-count', '1000'])
    const { acknowledged, members } = await stopUnderWrites(cluster, () => signalled(etcds, 'SIGKILL'))
    await cluster.start()
    await expectAll(cluster, acknowledged)
    for (const url of cluster.urls) expect(await membersAt(url)).toEqual(members)
    const { digest } = await cluster.untilEqual()
    // They are members as any others: one is killed, and back.
    const [first] = cluster.members
    await first?.kill()
    const written = await fetch(`${cluster.urls[1]}/v2/keys/after?value=1`, { method: 'PUT' })
    expect(written.status).toBe(201)
    await first?.start()
    expect((await cluster.untilEqual()).digest).not.toBe(digest)
  })

  test('succeeds with two members after a rolling stop of etcd, and the third can join later', async () => {
    const { etcds, cluster } = await startEtcdCluster()
    const { acknowledged } = await stopUnderWrites(cluster, async () => {
      for (const etcd of etcds) await signalled([etcd], 'SIGTERM')
    })
    const [one, two, three] = cluster.members
    // Alone it can know nothing, so it serves nobody; and etcd may still go on with these data.
    one?.spawn()
    await one?.child.untilOutput(/it waits for others: .*three/)
    two?.spawn()
    await Promise.all([one?.untilReady(), two?.untilReady()])
    await expectAll(cluster, acknowledged)
    const written = await fetch(`${one?.url}/v2/keys/meanwhile?value=1`, { method: 'PUT' })
    expect(written.status).toBe(201)
    await three?.start()
    await expectAll(cluster, acknowledged)
    expect((await fetch(`${three?.url}/v2/keys/meanwhile`)).status).toBe(200)
  })

  test('keeps all acknowledged writes when members are killed repeatedly during the takeover', async () => {
    const { etcds, cluster } = await startEtcdCluster()
    const { acknowledged, members } = await stopUnderWrites(cluster, () => signalled(etcds, 'SIGKILL'))
    for (const saying of [/waits for others/, /took over etcd's data|sends them/, /took over|sends them/]) {
      for (const member of cluster.members) if (!member.running) member.spawn()
      const [first] = await Promise.race(
        cluster.members.map(async (member) => [member, await member.child.untilOutput(saying)] as const),
      )
      await first.kill()
    }
    await cluster.start()
    await expectAll(cluster, acknowledged)
    expect(await membersAt(cluster.urls[2] ?? '')).toEqual(members)
  })
})
