/**
 * Tests that 1,000 keys with TTLs of 1 to 5 s each expire once and never early, even when the leader is lost.
 *
 * How late they expire depends on the machine, so the benchmark's `ttl` row measures that. `replica/expiry-time.test.ts` uses a fake clock
 * to show that a leader expires a key as soon as it is due.
 */
import { describe, expect, test } from 'vitest'
import { type Cluster, clusterOfFile } from '../../support/cluster.ts'
import { eventually } from '../../support/eventually.ts'
import { ResumingWatcher, type WatchedEvent } from '../../support/resuming-watcher.ts'

const KEYS = 1_000
const TTL_SECONDS_MAX = 5
/** Writers at once: enough to be done with all keys long before the first expires. */
const WRITERS = 50
/** Wall time is read in whole milliseconds on both sides. */
const ROUNDING_MS = 1

interface Brief {
  readonly ttlSeconds: number
  /** Before the request was sent. */
  readonly sentWallMs: number
}

const clusterOf = clusterOfFile()

async function setKeys(cluster: Cluster, directory: string): Promise<ReadonlyMap<string, Brief>> {
  const briefs = new Map<string, Brief>()
  let next = 0
  const writer = async (): Promise<void> => {
    while (next < KEYS) {
      const n = next++
      const key = `${directory}/k${n}`
      const brief = { ttlSeconds: 1 + (n % TTL_SECONDS_MAX), sentWallMs: Date.now() }
      const url = cluster.urls[n % cluster.urls.length] ?? ''
      const { status, body } = await cluster.client.put(url, key, { value: n, ttl: brief.ttlSeconds })
      if (status !== 201) throw new Error(`${key} was answered with ${status} ${JSON.stringify(body)}`)
      briefs.set(key, brief)
    }
  }
  await Promise.all(Array.from({ length: WRITERS }, writer))
  return briefs
}

function expiriesOf(watcher: ResumingWatcher): readonly WatchedEvent[] {
  return watcher.events.filter(({ action }) => action === 'expire')
}

/** Keys that went before their time: counted from before their request was sent, in wall time. */
function early(expiries: readonly WatchedEvent[], briefs: ReadonlyMap<string, Brief>): readonly string[] {
  return expiries.flatMap(({ key, arrivedWallMs }) => {
    const brief = briefs.get(key)
    const aheadMs = brief === undefined ? 0 : brief.sentWallMs + brief.ttlSeconds * 1000 - arrivedWallMs
    return aheadMs > ROUNDING_MS ? [`${key} expired ${aheadMs} ms early`] : []
  })
}

describe('1,000 keys with TTLs of 1 to 5 s', () => {
  test('each key expires exactly once, and never early', async () => {
    const cluster = clusterOf()
    const leader = await cluster.leader()
    const fromIndex = (await cluster.client.get(leader.url, '/')).etcdIndex + 1
    const watcher = new ResumingWatcher({ urls: [leader.url], key: '/brief', fromIndex, stream: true })
    const briefs = await setKeys(cluster, '/brief')
    await eventually('all keys to expire', () => expiriesOf(watcher).length >= KEYS)
    await watcher.stop()
    const expiries = expiriesOf(watcher)
    expect(early(expiries, briefs)).toEqual([])
    expect(expiries.length).toBe(KEYS)
    expect(new Set(expiries.map(({ key }) => key)).size).toBe(KEYS)
  })

  test('all keys expire, and none early, when the leader is killed partway through', async () => {
    const cluster = clusterOf()
    const leader = await cluster.leader()
    const [follower] = await cluster.followers()
    const url = follower?.url ?? ''
    const fromIndex = (await cluster.client.get(url, '/')).etcdIndex + 1
    const watcher = new ResumingWatcher({ urls: [url], key: '/survivors', fromIndex, stream: true })
    const briefs = await setKeys(cluster, '/survivors')
    await eventually('the first to expire', () => expiriesOf(watcher).length > 0)
    await leader.kill()
    const survived = KEYS - expiriesOf(watcher).length
    expect(survived).toBeGreaterThan(0)
    await eventually('all keys to expire', () => expiriesOf(watcher).length >= KEYS)
    await watcher.stop()
    const expiries = expiriesOf(watcher)
    expect(new Set(expiries.map(({ key }) => key)).size).toBe(KEYS)
    expect(early(expiries, briefs)).toEqual([])
  })
})
