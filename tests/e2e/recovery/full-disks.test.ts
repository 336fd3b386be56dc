/**
 * Tests that on small disks each member can back up, receive as a snapshot, and restart with all the data that the cluster has accepted.
 * Needs root.
 */
import { randomBytes } from 'node:crypto'
import { cp, mkdir, readdir, rm } from 'node:fs/promises'
import { join } from 'node:path'
import { getuid } from 'node:process'
import { expect, onTestFinished, test } from 'vitest'
import { ROOT } from '../../support/child.ts'
import { planThree, REJOIN } from '../../support/comebacks.ts'
import { eventually } from '../../support/eventually.ts'
import type { MemberProcess } from '../../support/member-process.ts'
import { sized } from '../../support/search.ts'
import { fillDisk, freeMib, mountDisk, resizeDisk } from '../../support/small-disk.ts'

const asRoot = test.skipIf(getuid?.() !== 0)

const noise = (bytes: number): string => randomBytes(bytes).toString('base64url').slice(0, bytes)
/** Each character takes more of the disk than of memory. */
const chinese = (bytes: number): string =>
  Array.from(new Uint16Array(Uint8Array.from(randomBytes(bytes)).buffer), (code) =>
    String.fromCharCode(0x4e00 + (code % 20_000)),
  ).join('')

async function onDisks(mebibytes: number) {
  const plan = await planThree({ args: [REJOIN, '--snapshot-count=16', '--election-timeout=3000'] })
  const { cluster, members } = plan
  for (const { spec } of members) mountDisk(spec.dataDir, mebibytes)
  onTestFinished(() => cluster.end())
  const set = ({ url }: MemberProcess, key: string, value: string) =>
    cluster.client.put(url, key, { value }, { noValueOnSuccess: true })
  /** So many changes that a member which is away needs a snapshot. */
  const moveOn = async (member: MemberProcess): Promise<void> => {
    for (let count = 0; count < 600; count++) await plan.put(member, '/beat')
  }
  return { ...plan, set, moveOn }
}

async function metric({ url }: MemberProcess, name: string): Promise<number> {
  return Number(new RegExp(`^${name} (.*)`, 'm').exec(await (await fetch(`${url}/metrics`)).text())?.[1])
}

asRoot.for([
  [64, 100_000, noise],
  ...sized(
    [],
    [
      [64, 1000, noise],
      [64, 15_000, noise],
      [64, 1_000_000, noise],
      [64, 100_000, chinese],
      [768, 500_000, noise],
      [768, 15_000, noise],
      [768, 200_000, chinese],
    ],
  ),
] as const)(
  'full disks of %i MiB, with values of %i bytes, survive it all (%#)',
  async ([diskMib, valueBytes, text]) => {
    const { cluster, members, start, set, put, moveOn } = await onDisks(diskMib)
    const [a, b, c] = members
    await start()
    await put(a, '/beat')
    let leastMib = diskMib
    const looking = setInterval(() => {
      leastMib = Math.min(leastMib, ...members.map(({ spec }) => freeMib(spec.dataDir)))
    }, 10)
    onTestFinished(() => clearInterval(looking))
    const byClients = (work: (member: MemberProcess) => Promise<void>) =>
      Promise.all([...members, ...members, ...members].map(work))

    const keys: string[] = []
    let refusal: unknown
    await eventually(
      'a store at its limit',
      async () => {
        await byClients(async (member) => {
          while (keys.length * valueBytes < diskMib * 2 ** 20) {
            const key = `/fill/${keys.length % 2}/k${noise(8)}`
            const { status, body } = await set(member, key, text(valueBytes))
            if (status === 201) keys.push(key)
            else {
              refusal = body
              return
            }
          }
        })
        return (
          (await metric(a, 'muster_store_memory_bytes')) > 0.8 * (await metric(a, 'muster_store_memory_limit_bytes'))
        )
      },
      200_000,
    )
    expect(refusal).toMatchObject({ errorCode: 300, cause: expect.stringMatching(/no space.*disks/) })
    expect(await cluster.client.json(a.url, '/health')).toEqual({
      health: 'true',
      reason: expect.stringMatching(/^WARNING/),
    })

    // Each backup starts a scrub. Meanwhile every key is overwritten.
    for (const { url } of members)
      expect((await (await fetch(`${url}/muster/v1/snapshot`)).bytes()).length).toBeGreaterThan(
        (keys.length * valueBytes) / 2,
      )
    const left = diskMib < 100 ? [...keys, ...keys, ...keys] : [...keys]
    await byClients(async (member) => {
      while (left.length > 0) {
        const key = left.pop()
        await eventually('an overwrite', async () => (await set(member, key, text(valueBytes))).status === 200)
      }
    })
    for (const member of members) expect(await metric(member, 'muster_disk_checked_bytes_total')).toBeGreaterThan(0)
    await c.kill()
    await moveOn(a)
    await c.start()
    await c.child.untilOutput(/installed a snapshot/)

    await b.kill()
    for (const name of await readdir(b.spec.dataDir)) await rm(join(b.spec.dataDir, name), { recursive: true })
    await b.start()

    expect(cluster.running).toHaveLength(3)
    await Promise.all(members.map((member) => member.kill()))
    await start()
    await cluster.untilEqual()
    for (const key of keys) expect((await fetch(`${c.url}/v2/keys${key}`, { method: 'HEAD' })).status).toBe(200)

    expect((await cluster.client.delete(b.url, '/fill/0', { recursive: true })).status).toBe(200)
    for (const [at, member] of members.entries()) {
      await eventually('writes again', async () => (await set(member, `/after/${at}`, text(valueBytes))).status < 300)
    }
    for (const { spec } of members) resizeDisk(spec.dataDir, diskMib * 2)
    await eventually(
      'a higher limit',
      async () => (await metric(a, 'muster_store_memory_limit_bytes')) > diskMib * 2 ** 18,
    )
    console.log({ keys: keys.length, leastMib })
    expect(members.map(({ output }) => output).join()).not.toMatch(/no space left/i)
  },
)

asRoot("a slow follower does not fill its own disk or the leader's while large values are overwritten", async () => {
  const { cluster, members, start, set } = await onDisks(64)
  await start()
  const leader = await cluster.leader()
  const [slow, other] = await cluster.followers()
  const overwrite = (member: MemberProcess, key: string) =>
    eventually('a write', async () => (await set(member, key, noise(1_000_000))).status < 300)
  const keys = Array.from({ length: 10 }, (_, at) => `/large/${at}`)
  for (const key of keys) await overwrite(leader, key)

  let isStopped = false
  const halving = setInterval(() => {
    isStopped = !isStopped
    slow.child.kill(isStopped ? 'SIGSTOP' : 'SIGCONT')
  }, 35)
  onTestFinished(() => clearInterval(halving))
  await Promise.all(
    keys.map(async (key, at) => {
      for (let round = 0; round < sized(15, 60); round++) await overwrite(at % 2 === 0 ? leader : other, key)
    }),
  )
  clearInterval(halving)
  slow.child.kill('SIGCONT')

  await cluster.untilEqual(120_000)
  expect(cluster.running).toHaveLength(3)
  expect(members.map(({ output }) => output).join()).not.toMatch(/no space left/i)
})

asRoot(
  'a follower without disk space for a snapshot reports it, does not fill its disk, and catches up once space is freed',
  async () => {
    const { members, start, set, moveOn } = await onDisks(128)
    const [a, , c] = members
    await start()
    expect((await set(a, '/too-large', noise(4_000_000))).body.cause).toMatch(/no space.*disks/)
    for (let at = 0; at < 150; at++) expect((await set(a, `/fill/${at}`, noise(100_000))).status).toBe(201)
    await c.terminate()
    await moveOn(a)
    const foreign = join(c.spec.dataDir, '.foreign')
    fillDisk(foreign, 28)
    c.spawn()
    await c.child.untilOutput(/cannot catch up .* no room for a second copy/)
    await eventually('the unfinished copy to go', () => freeMib(c.spec.dataDir) > 24)
    await rm(foreign)
    await c.untilReady()
    expect(c.output).not.toMatch(/no space left/i)
  },
)

asRoot.for(['a staged snapshot', 'a table that was being merged'])(
  'a member starts on a disk that %s has filled',
  async (what) => {
    const { members, again, put, has } = await onDisks(64)
    const member = again(members[0], { initialCluster: undefined })
    await member.start()
    await put(member, '/precious')
    await member.kill()
    const folder = join(member.spec.dataDir, 'db/store', what.includes('snapshot') ? 'keys-2' : 'keys-1')
    await mkdir(folder, { recursive: true })
    fillDisk(join(folder, '000099.ldb'))
    await member.start()
    expect(await has(member, '/precious')).toBe(true)
  },
)

asRoot('a migration that runs out of disk space leaves no partial copy behind', async () => {
  const { members, again } = await onDisks(64)
  const member = again(members[0], { initialCluster: undefined })
  const { dataDir } = member.spec
  await cp(join(ROOT, 'tests/old-data/format-2/alone/data'), dataDir, { recursive: true })
  fillDisk(join(dataDir, '.foreign'), 24 / 1024)
  await expect(member.start()).rejects.toThrow(/migrating.*(no space left|not enough)/is)
  expect((await readdir(join(dataDir, 'db'))).filter((name) => /store|locking/.test(name))).toEqual([])
  await rm(join(dataDir, '.foreign'))
  await member.start()
})
