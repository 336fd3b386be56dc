/**
 * Runs random operations against a real etcd and then lets muster take over. Keys, indexes, events, members, users and roles must be equal.
 *
 * TAKEOVERS sets the number of runs. Their seeds count up from TEST_SEED.
 */

import { afterAll, beforeAll, describe, expect, onTestFailed, onTestFinished, test } from 'vitest'
import type { MemberJson } from '../../src/api.ts'
import { type EmbeddedServer, startServer } from '../../src/entry/server.ts'
import { isEtcdInstalled } from '../support/etcd.ts'
import { eventually } from '../support/eventually.ts'
import { scratchDir } from '../support/scratch.ts'
import { cases, SEED } from '../support/search.ts'
import { AS_ROOT, choosePlaces, EtcdLife, type EtcdMember, type Places } from './takeover-life.ts'
import { planOf } from './takeover-plan.ts'

const COUNT = Number(process.env['TAKEOVERS'] ?? cases(15))
const SEEDS = Array.from({ length: COUNT }, (_, at) => SEED + at)
const MS_MAX = 180_000
/** Of the events, every so many is asked for. */
const EVENT_STRIDE = 4

/** muster keeps moments in whole milliseconds, rounded up. The seconds that are left go by. */
function timeless(text: string): unknown {
  const inMs = (_: string, second: string, fraction = ''): string =>
    `"expiration":${Date.parse(`${second}Z`) + Math.ceil(Number(fraction.padEnd(9, '0')) / 1e6)}`
  return JSON.parse(text.replace(/,"ttl":\d+/g, '').replace(/"expiration":"([^".Z]+)(?:\.(\d+))?Z"/g, inMs))
}

interface Shown {
  readonly index: number
  readonly clusterId: string | null
  readonly members: readonly MemberJson[]
  /** By the path that was asked for. */
  readonly answers: Readonly<Record<string, unknown>>
}

async function shownBy({ first, eventIndexes }: EtcdLife): Promise<Shown> {
  const get = (path: string): Promise<Response> =>
    fetch(`${first.url}/v2${path}`, {
      headers: path.startsWith('/auth') ? AS_ROOT : {},
      signal: AbortSignal.timeout(30_000),
    })
  const answers: Record<string, unknown> = {}
  const names = ['a', 'b', 'c', '_hidden', 'é']
  const parents = ['', ...names, ...names.flatMap((one) => names.map((other) => `${one}/${other}`))]
  for (const parent of [undefined, ...parents]) {
    const path = `/keys/${parent === undefined ? '' : `${parent}/_hidden`.replace(/^\//, '')}?recursive=true&sorted=true`
    const answer = await get(path)
    const text = await answer.text()
    if (answer.ok) answers[path] = timeless(text)
  }
  const events = eventIndexes.filter((_, at) => (eventIndexes.length - at) % EVENT_STRIDE === 1)
  for (const path of [
    ...['/auth/enable', '/auth/users', '/auth/roles'],
    ...events.map((index) => `/keys/?wait=true&recursive=true&waitIndex=${index}`),
  ]) {
    answers[path] = timeless(await (await get(path)).text())
  }
  const { members } = (await (await get('/members')).json()) as Pick<Shown, 'members'>
  const { headers } = await fetch(`${first.url}/v2/keys/`, { method: 'HEAD' })
  return { index: Number(headers.get('X-Etcd-Index')), clusterId: headers.get('X-Etcd-Cluster-Id'), members, answers }
}

async function startMuster({ name, dataDir, walDir, url, peerUrl }: EtcdMember): Promise<EmbeddedServer> {
  const ports = { port: Number(new URL(url).port), peerPort: Number(new URL(peerUrl).port) }
  const over = new AbortController()
  onTestFinished(() => over.abort())
  return startServer({ name, dataDir, walDir, ...ports, signal: over.signal })
}

/** What musters show on the data of these etcds. They leave etcd's files as they were. */
async function shownByMusters(life: EtcdLife, voters: readonly EtcdMember[]): Promise<Shown> {
  const servers = await Promise.all(voters.map(startMuster))
  try {
    await eventually('all members to have published their client URLs', async () => {
      const { members } = (await (await fetch(`${life.first.url}/v2/members`)).json()) as Pick<Shown, 'members'>
      return members.filter(({ clientURLs }) => clientURLs.length > 0).length >= voters.length
    })
    return await shownBy(life)
  } finally {
    await Promise.all(servers.map((server) => server.stop({ transferLeadership: false })))
  }
}

describe.skipIf(!isEtcdInstalled())('takeover after random etcd operations (skipped without etcd 3.4)', () => {
  const counts = new Map<string, number>()
  const count = (what: string): void => void counts.set(what, (counts.get(what) ?? 0) + 1)
  let places: Places

  beforeAll(async () => {
    places = await choosePlaces()
  })

  afterAll(() => {
    const lines = [...counts].sort().map(([what, times]) => `${what}: ${times}`)
    console.log(`TEST_SEED=${SEED} TAKEOVERS=${COUNT}\n${lines.join(', ')}`)
  })

  test.each(SEEDS)(
    'muster serves the same keys, events, members and users as etcd (seed %d)',
    { timeout: MS_MAX },
    async (seed) => {
      const plan = await planOf(seed)
      const life = new EtcdLife(plan, places, await scratchDir(), count)
      onTestFinished(() => life.stop('kill'))
      onTestFailed(async () => {
        // A muster that still waits for others keeps its ports.
        places = await choosePlaces()
        const replay = `TEST_SEED=${seed} TAKEOVERS=1 npx vitest run takeover-random`
        console.error(`${replay}\n${JSON.stringify(plan).replaceAll('long ', '')}`)
      })
      await life.start()
      for (const step of plan.steps) await life.take(step)
      await life.settle()
      const voters = life.second?.votes === true ? life.running : [life.first]
      // What became of writes in flight, only an etcd that starts again can tell. Of two, either may lead then, and drop the other's.
      const end = plan.end === 'killWhileWriting' && life.second !== undefined ? 'kill' : plan.end
      const before = end === 'killWhileWriting' ? undefined : await shownBy(life)
      await life.stop(end)
      const muster = await shownByMusters(life, voters)
      if (before === undefined) await life.start()
      const etcd = before ?? (await shownBy(life))

      // Publishing client URLs takes an index. etcd does it at each start, and muster on all members but the one whose data go on.
      const index = etcd.index - (before === undefined ? 1 : 0) + voters.length - 1
      const members = etcd.members.map((member) =>
        voters.some(({ name }) => name === member.name) ? member : { ...member, clientURLs: [] },
      )
      expect(muster).toEqual({ ...etcd, index, members })
      count(`takeovers of ${voters.length} voting, ${members.length - voters.length} learning`)
    },
  )
})
