/**
 * Tests members when another program leaves too little disk space for compaction. The members reject writes, stay up, and recover. Needs
 * root.
 */
import { createHash } from 'node:crypto'
import { readdir, rm } from 'node:fs/promises'
import { join } from 'node:path'
import { getuid } from 'node:process'
import { expect, onTestFinished, test } from 'vitest'
import { planThree } from '../../support/comebacks.ts'
import { eventually } from '../../support/eventually.ts'
import { filesWith } from '../../support/files-with.ts'
import type { MemberProcess } from '../../support/member-process.ts'
import { patientClientOf } from '../../support/odd-server.ts'
import { SEED, sized } from '../../support/search.ts'
import { fillDisk, mountDisk } from '../../support/small-disk.ts'

const DISK_MIB = 64
/** Close to the limit of such a disk. */
const STORE_BYTES = 9_600_000
const CLIENTS = 6
/** Enough overwrites to fill the disk, if all were accepted and nothing were compacted. */
const OVERWRITE_BYTES = sized(30_000_000, 60_000_000)
/** Refusals take no space, so more of them prove nothing more. */
const REFUSALS_MAX = sized(100, 1000)
/** A snapshot that did not fit is tried again after a backoff. */
const RECOVERY_MS_MAX = 240_000

const CURES = ['freeing the disk', 'deleting a directory', 'deleting keys one by one'] as const
type Cure = (typeof CURES)[number]

interface Scenario {
  readonly members: 1 | 3
  /** How many of them the other program leaves short. */
  readonly short: number
  readonly leftMib: number
  readonly valueBytes: number
  readonly cure: Cure
  readonly overwriteBytes?: number
}

const QUICK: readonly Scenario[] = [
  { members: 1, short: 1, leftMib: 13, valueBytes: 30_000, cure: 'freeing the disk' },
  { members: 3, short: 2, leftMib: 9, valueBytes: 30_000, cure: 'deleting keys one by one' },
  // It falls behind by so little that the leader sends no snapshot. So it gets the deletes only after the overwrites.
  { members: 3, short: 1, leftMib: 13, valueBytes: 30_000, cure: 'deleting a directory', overwriteBytes: 1_200_000 },
]

/** The others go on without it, so it falls behind. */
const ONE_OF_THREE: Scenario = { members: 3, short: 1, leftMib: 13, valueBytes: 30_000, cure: 'freeing the disk' }

function sweep(): readonly Scenario[] {
  const clusters = [
    { members: 1, short: 1 },
    { members: 3, short: 2 },
    { members: 3, short: 3 },
  ] as const
  const sizes = [2000, 30_000, 950_000]
  return [3, 6, 9, 13, 16, 20].flatMap((leftMib, row) =>
    clusters.map((cluster, column): Scenario => {
      const valueBytes = sizes[(SEED + row + column) % sizes.length] as number
      const cure = CURES[(SEED + Math.floor(row / 2) + 2 * column) % CURES.length] as Cure
      // Each delete takes a sector of the log, and thousands of them need more than the least room.
      const isTooMany = leftMib < 6 && valueBytes < 10_000
      return { ...cluster, leftMib, valueBytes, cure: isTooMany ? 'deleting a directory' : cure }
    }),
  )
}

/** Incompressible, and different for each key and version. */
function valueFor(key: string, version: number, bytes: number): string {
  const hash = createHash('shake256', { outputLength: (bytes * 3) / 4 })
  return hash.update(`${SEED} ${key} ${version}`).digest('base64url')
}

async function startOnSmallDisks(count: number) {
  const { cluster, members: three, again } = await planThree()
  const members = count === 1 ? [again(three[0], { initialCluster: undefined })] : three
  for (const { spec } of members) mountDisk(spec.dataDir, DISK_MIB)
  onTestFinished(() => cluster.end())
  const start = () => Promise.all(members.map((member) => member.start()))
  await start()
  return { cluster, members, start }
}

test.skipIf(getuid?.() !== 0).for([...QUICK, ...sized([], [ONE_OF_THREE, ...sweep()])])(
  `$short of $members members with $leftMib MiB free survive overwrites of $valueBytes bytes, and recover by $cure (seed ${SEED})`,
  async ({ members: count, short, leftMib, valueBytes, cure, overwriteBytes = OVERWRITE_BYTES }) => {
    const { cluster, members, start } = await startOnSmallDisks(count)
    let serving: readonly MemberProcess[] = members
    const memberAt = (at: number) => serving[at % serving.length] as MemberProcess
    const keyCount = Math.floor(STORE_BYTES / (valueBytes * 1.1 + 300))
    const keys = Array.from({ length: keyCount }, (_, at) => `/${at % 10 === 0 ? 'kept' : 'spare'}/${at}`)
    /** For each key: its last acknowledged version, and later ones that timed out. A refused one must never show. */
    const possible = new Map<string, number[]>()
    let version = 0
    const put = async (member: MemberProcess, key: string): Promise<boolean> => {
      const written = ++version
      const form = { value: valueFor(key, written, valueBytes) }
      const { status, body } = await cluster.client.put(member.url, key, form, { noValueOnSuccess: true })
      if (status < 300) possible.set(key, [written])
      else if (!/^etcdserver: (no space|too many requests)/.test(body.cause)) possible.get(key)?.push(written)
      return status < 300
    }
    const byClients = (work: (member: MemberProcess, own: readonly string[]) => Promise<void>) =>
      Promise.all(
        Array.from({ length: CLIENTS }, (_, client) =>
          work(
            memberAt(client),
            keys.filter((_, at) => at % CLIENTS === client),
          ),
        ),
      )
    const overwrite = async (): Promise<void> => {
      let bytes = 0
      let refusals = 0
      await byClients(async (member, own) => {
        for (let at = 0; bytes < overwriteBytes && refusals < REFUSALS_MAX; at++) {
          if (await put(member, own[at % own.length] as string)) bytes += valueBytes
          else refusals += 1
        }
      })
    }
    const expectNothingLost = async (member: MemberProcess): Promise<void> => {
      const { body } = await eventually('a quorum read', async () => {
        const answer = await cluster.client.get(member.url, '/', { quorum: true, recursive: true })
        return answer.status === 200 && answer
      })
      const nodes = body.node.nodes.flatMap((directory) => directory.nodes ?? [])
      expect(nodes.map(({ key }) => key).sort()).toEqual([...possible.keys()].sort())
      const wrong = nodes.filter(
        ({ key, value }) => !possible.get(key)?.some((one) => valueFor(key, one, valueBytes) === value),
      )
      expect(wrong.map(({ key }) => key)).toEqual([])
    }

    await byClients(async (member, own) => {
      for (const key of own) await eventually('a new key', () => put(member, key))
    })
    const foreignFiles = members.slice(0, short).map(({ spec }) => join(spec.dataDir, '.foreign'))
    // No member can help it if another program takes the space that a running compaction has counted on.
    const isFilledOffline = leftMib * 2 ** 20 < STORE_BYTES * 1.25
    if (isFilledOffline) await Promise.all(members.map((member) => member.terminate()))
    for (const file of foreignFiles) fillDisk(file, leftMib)
    if (isFilledOffline) await start()
    const isMinority = short < count / 2
    for (const { url } of isMinority ? members.slice(0, short) : members) {
      const status = async () => JSON.stringify(await cluster.client.json(url, '/muster/v1/status'))
      const alarm = isMinority ? /MUSTER_LOW_SPACE/ : /too (few|many) members/
      await eventually('the alarm', async () => alarm.test(await status()))
    }
    await overwrite()
    await Promise.all(members.map((member, at) => (at === 0 ? member.terminate() : member.kill())))
    // A member that has fallen behind serves no keys until it has the room to catch up.
    for (const member of members) member.spawn()
    const upToDate = async (): Promise<readonly MemberProcess[]> => {
      const reads = members.map(({ url }) =>
        cluster.client.get(url, '/kept/0', { quorum: true }).catch(() => undefined),
      )
      const answers = await Promise.all(reads)
      const found = members.filter((_, at) => answers[at]?.status === 200)
      return found.length > count / 2 ? found : Promise.reject(new Error(`only ${found.length} members serve`))
    }
    serving = await eventually('a majority', upToDate)
    await overwrite()
    serving = await eventually('a majority', upToDate)
    await expectNothingLost(memberAt(0))

    const spare = keys.filter((key) => key.startsWith('/spare/'))
    let attempts = 0
    const remove = (key: string) =>
      eventually('a delete', async () => {
        return (await cluster.client.delete(memberAt(attempts++).url, key, { recursive: true })).status < 500
      })
    if (cure === 'freeing the disk') for (const file of foreignFiles) await rm(file)
    else {
      for (const key of cure === 'deleting a directory' ? ['/spare'] : spare) await remove(key)
      for (const key of spare) possible.delete(key)
    }
    for (const member of members) await eventually('an overwrite', () => put(member, '/kept/0'), RECOVERY_MS_MAX)

    await Promise.all(members.map((member) => member.kill()))
    await start()
    for (const member of members) await expectNothingLost(member)
    expect(members.map(({ output }) => output).join()).not.toMatch(/no space left/i)
  },
)

test.skipIf(getuid?.() !== 0)(
  'a member that is low on disk space rejects writes, so clients fail over until space is freed',
  async () => {
    const { cluster, members } = await startOnSmallDisks(3)
    const [short] = members
    const put = (value: string) => cluster.client.put(short.url, '/k', { value })
    const foreignFile = join(short.spec.dataDir, '.foreign')
    fillDisk(foreignFile, 3)
    await eventually('the alarm', async () =>
      JSON.stringify(await cluster.client.json(short.url, '/muster/v1/status')).includes('no room left to compact'),
    )
    await eventually('another leader', async () => (await cluster.leader()) !== short)

    expect((await put('refused')).body.cause).toContain("the limit of this member's disk")
    expect(await patientClientOf(members.map(({ url }) => url)).set('/k', 'sent on')).toMatchObject({ created: true })

    await rm(foreignFile)
    const { body } = await eventually('a write', () => put('back').then((answer) => answer.status === 200 && answer))
    expect(body.prevNode.value).toBe('sent on')
  },
)

/** Starts a member whose disk has no room for a checkpoint. Its files hold an old value of `/password`. */
async function startWithSecretOnFullDisk() {
  const { cluster, members, start } = await startOnSmallDisks(1)
  const [member] = members
  const { url, spec } = member
  const secret = valueFor('/secret', 1, 32)
  await cluster.client.put(url, '/password', { value: secret })
  await cluster.client.put(url, '/password', { value: 'harmless' })
  for (let at = 0; at < 14; at++)
    await cluster.client.put(url, `/spare/${at}`, { value: valueFor('/spare', at, 600_000) })
  await member.terminate()
  expect(filesWith(secret, member)).not.toEqual([])
  fillDisk(join(spec.dataDir, '.foreign'), 4)
  await start()
  await member.child.untilOutput(/MUSTER_NO_SPACE/)
  const purge = async () => {
    const answer = await fetch(`${url}/muster/v1/purge`, { method: 'POST', body: '{"key":"/password"}' })
    expect(await answer.text()).toContain('"exists":true')
  }
  return { cluster, member, start, secret, purge }
}

test.skipIf(getuid?.() !== 0).for(['before', 'after'])(
  'a secret that is purged %s the deletes that free a full disk is erased, and writes resume',
  async (when) => {
    const { cluster, member, start, secret, purge } = await startWithSecretOnFullDisk()
    const { url } = member
    if (when === 'before') {
      await purge()
      await member.child.untilOutput(/no room for a second copy/)
      expect(await member.terminate()).toMatchObject({ code: 0 })
      await start()
      await member.child.untilOutput(/no room for a second copy/)
      expect(member.output).not.toContain('rewritten without the purged values')
    }
    for (let at = 0; at < 14; at++) expect((await cluster.client.delete(url, `/spare/${at}`)).status).toBe(200)
    if (when === 'after') await purge()
    await eventually(
      'an overwrite',
      async () => (await cluster.client.put(url, '/password', { value: 'later' })).status === 200,
    )
    await member.child.untilOutput(/rewritten without the purged values/)
    await eventually('the secret to be gone', () => filesWith(secret, member).length === 0)
  },
)

test.skipIf(getuid?.() !== 0)(
  'a member saves its keys as it stops, if its files are deleted while a purge waits for room',
  async () => {
    const { cluster, member, start, secret, purge } = await startWithSecretOnFullDisk()
    const { dataDir } = member.spec
    await purge()
    await member.child.untilOutput(/no room for a second copy/)
    // Frozen, so that it cannot measure the freed space before it stops.
    member.child.kill('SIGSTOP')
    for (const name of await readdir(dataDir)) await rm(join(dataDir, name), { recursive: true })
    const stopped = member.terminate()
    member.child.kill('SIGCONT')
    expect(await stopped).toMatchObject({ code: 0 })
    await start()
    const { body } = await cluster.client.get(member.url, '/spare/13')
    expect(body.node?.value === valueFor('/spare', 13, 600_000)).toBe(true)
    await eventually('the secret to be gone', () => filesWith(secret, member).length === 0)
  },
)
