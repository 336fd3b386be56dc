/** Helpers for real member processes that restart with an empty disk, at another address or with another release. */
import { rm } from 'node:fs/promises'
import { onTestFailed, onTestFinished } from 'vitest'
import { Cluster } from './cluster.ts'
import { eventually } from './eventually.ts'
import { MemberProcess, type MemberSpec, planMembers } from './member-process.ts'
import { scratchDir } from './scratch.ts'

export const REJOIN = '--damaged-data=rejoin'
export type Three = [MemberProcess, MemberProcess, MemberProcess]

/** Three members that are not started yet. `again` plans another process in the place of one, which must not run. */
export async function planThree(more: Partial<MemberSpec> = {}) {
  const folder = await scratchDir()
  const specs = await planMembers(['a', 'b', 'c'], folder)
  const all = specs.map((spec) => new MemberProcess({ ...spec, ...more }))
  const members = [...all] as Three
  const cluster = new Cluster(all, folder)
  onTestFinished(() => cluster.end())
  onTestFailed(() => cluster.report())
  const again = (member: MemberProcess, changes: Partial<MemberSpec>): MemberProcess => {
    const next = new MemberProcess({ ...member.spec, ...changes })
    all[all.indexOf(member)] = next
    return next
  }
  const listed = async ({ url }: MemberProcess) => {
    const body = await cluster.client.json(url, '/v2/members')
    return (body as { members: readonly { id: string; name: string; peerURLs: string[] }[] }).members
  }
  /** Starts those that do not run, and waits until all know each other by name. */
  const start = async (): Promise<void> => {
    await cluster.start()
    for (const member of all) {
      await eventually('all names', async () => (await listed(member)).every(({ name }) => name !== ''))
    }
  }
  const put = (member: MemberProcess, key: string) =>
    eventually(
      `a write of ${key}`,
      async () => (await cluster.client.put(member.url, key, { value: 'v' })).status < 300,
    )
  const has = async (member: MemberProcess, key: string): Promise<boolean> => {
    const status = await eventually(`a read of ${key}`, async () => {
      const { status } = await cluster.client.get(member.url, key, { quorum: true })
      return status < 500 && status
    })
    return status === 200
  }
  return { cluster, members, again, listed, start, put, has }
}

export async function wipe(member: MemberProcess): Promise<void> {
  if (member.running) await member.kill()
  await rm(member.spec.dataDir, { recursive: true })
}
