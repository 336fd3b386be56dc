/** Three real members with peer TLS compare their data while clients write. The test changes the data of one member on disk. */
import { setTimeout as wait } from 'node:timers/promises'
import pino from 'pino'
import { expect, onTestFinished, test } from 'vitest'
import { Database } from '../../../src/disk/database.ts'
import { serverConfig } from '../../../src/entry/server-settings.ts'
import type { StoredMemberState } from '../../../src/replica/disk.ts'
import type { Config } from '../../../src/server/config/config.ts'
import type { RunningMember } from '../../../src/server/running.ts'
import { startMember } from '../../../src/server/start/start-member.ts'
import type { NodeChange } from '../../../src/store/tree/changed-nodes.ts'
import { eventually } from '../../support/eventually.ts'
import { freePort } from '../../support/free-port.ts'
import { scratchDir } from '../../support/scratch.ts'

const NAMES = ['m1', 'm2', 'm3'] as const
const PACE = { pollIntervalMs: 20, intervalMs: 200, afterJoinIntervalMs: 50, timeoutMs: 5_000 }

interface Status {
  readonly role: string
  readonly alarms: readonly { readonly text: string }[]
}

class Home {
  /** Members with equal data together, of each comparison that this one led. */
  readonly groups: string[][][] = []
  /** How often it has installed one. */
  snapshots = 0
  readonly #config: Config
  readonly #url: string
  #member: RunningMember | undefined

  constructor(config: Config) {
    this.#config = config
    this.#url = new URL(String(config.advertiseClientUrls[0]?.href)).origin
  }

  async start(): Promise<void> {
    const log = pino({ level: 'debug' }, { write: (line) => this.#noteLine(line) })
    this.#member = await startMember(this.#config, log, { isEmbedded: true, consistencyCheckSchedule: PACE })
    await this.#member.ready
  }

  async stop(): Promise<void> {
    await this.#member?.stop()
    this.#member = undefined
  }

  /** Whether it was written: on a busy machine a leader may be lost. */
  async put(key: string, form: Record<string, string>): Promise<boolean> {
    const answer = await fetch(`${this.#url}/v2/keys${key}`, { method: 'PUT', body: new URLSearchParams(form) })
    await answer.text()
    return answer.ok
  }

  async alarms(): Promise<readonly string[]> {
    return (await this.#status()).alarms.map(({ text }) => text)
  }

  async leads(): Promise<boolean> {
    return (await this.#status()).role === 'leader'
  }

  #noteLine(line: string): void {
    const { groups, msg } = JSON.parse(line) as { readonly groups?: string[][]; readonly msg: string }
    if (groups !== undefined) this.groups.push(groups)
    if (msg === 'installed a snapshot') this.snapshots += 1
  }

  async #status(): Promise<Status> {
    return (await (await fetch(`${this.#url}/muster/v1/status`)).json()) as Status
  }
}

async function startHomes(): Promise<{ readonly homes: readonly Home[]; readonly folder: string }> {
  const folder = await scratchDir()
  const ports = await Promise.all(NAMES.map(async () => ({ client: await freePort(), peer: await freePort() })))
  const initialCluster = Object.fromEntries(NAMES.map((name, at) => [name, `https://127.0.0.1:${ports[at]?.peer}`]))
  const homes = NAMES.map((name, at) => {
    const mine = ports[at] as { readonly client: number; readonly peer: number }
    return new Home(
      serverConfig({ name, initialCluster, snapshotCount: 100, peerAutoTls: true }, `${folder}/${name}`, mine),
    )
  })
  onTestFinished(async () => {
    await Promise.all(homes.map((home) => home.stop()))
  })
  await Promise.all(homes.map((home) => home.start()))
  return { homes, folder }
}

/** Writes one after the other, some of them with a TTL, until it is told to end. */
function writing(home: Home): () => Promise<void> {
  let isOver = false
  const over = (async () => {
    for (let count = 0; !isOver; count += 1) {
      await home.put(`/busy/${count % 40}`, { value: String(count), ...(count % 3 === 0 ? { ttl: '1' } : {}) })
      await wait(PACE.pollIntervalMs)
    }
  })()
  return async () => {
    isOver = true
    await over
  }
}

/** Further comparisons of all three. */
async function compared(homes: readonly Home[], times: number): Promise<void> {
  const count = (): number =>
    homes.flatMap(({ groups }) => groups).filter((groups) => groups.flat().length === 3).length
  const before = count()
  await eventually('comparisons of all members', () => count() >= before + times)
}

test('consistent members raise no alarm, and altered data on disk raises one on that member and the leader', {
  timeout: 300_000,
}, async () => {
  const { homes, folder } = await startHomes()
  const [first, second, odd] = homes as [Home, Home, Home]
  await eventually('the key is written', () => first.put('/kept', { value: 'right' }))
  const endWriting = writing(first)
  await compared(homes, 3)

  // Away while the log moves on and is trimmed: it comes back by a snapshot, and is still equal.
  await odd.stop()
  for (let batch = 0; batch < 6; batch += 1) {
    const value = String(batch).repeat(30_000)
    await Promise.all(Array.from({ length: 50 }, () => second.put('/trims', { value })))
  }
  await odd.start()
  await compared(homes, 2)
  expect(odd.snapshots).toBeGreaterThan(0)
  expect(homes.flatMap(({ groups }) => groups).filter((groups) => groups.length > 1)).toEqual([])
  expect(await Promise.all(homes.map((home) => home.alarms()))).toEqual([[], [], []])

  await odd.stop()
  await change(`${folder}/m3`, '/kept', 'wrong')
  await odd.start()
  const leads = await Promise.all(homes.map((home) => home.leads()))
  const concerned = homes.filter((home, at) => home === odd || leads[at])
  const alarmed = await eventually('an alarm on both', async () => {
    const texts = await Promise.all(concerned.map((home) => home.alarms()))
    return texts.every(({ length }) => length === 1) && texts.flat()
  })
  expect(new Set(alarmed).size).toBe(1)
  expect(alarmed[0]).toMatch(/^m3 holds other data than m1 and m2 at index \d+ of the log: remove it from the cluster/)

  await odd.stop()
  await change(`${folder}/m3`, '/kept', 'right')
  await odd.start()
  await eventually('no alarm', async () => {
    return (await Promise.all(homes.map((home) => home.alarms()))).flat().length === 0
  })
  await endWriting()
})

/** Gives a key another value on disk, in a checkpoint that is whole. */
async function change(folder: string, path: string, value: string): Promise<void> {
  const disk = await Database.open(folder)
  const { raft, store } = (await disk.load()) as StoredMemberState
  const cut = store.captureCheckpoint(true)
  const changes = Array.from(cut.changes, ([key, node]): NodeChange => {
    return [key, key === path && node !== undefined ? { ...node, value } : node]
  })
  const generation = await disk.stage(true).finish({ ...cut, changes, membership: raft.membership })
  await disk.write({ metadata: { generation } }, true)
  await disk.close()
}
