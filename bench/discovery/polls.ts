/**
 * Watchers that poll one service with `waitIndex`, as `fetch` does, and one writer.
 *
 * A write is sent when all have had the last event and have asked again. So they do not fall behind and read the history instead.
 */
import { Connection } from '../clients/connection.ts'
import { cpuMicros } from '../cpu.ts'
import { fillerOf } from '../requests.ts'
import type { SiteContext, Values } from '../row.ts'
import { inBatches } from '../rows/tokens.ts'
import { requestTo } from './replays.ts'
import { PER_SERVICE, someTtl, VALUE_BYTES } from './services.ts'

const WATCHERS = 500
const SERVICE = '/v2/keys/services/s0'

export async function pollService({ site, effort, onWarm }: SiteContext): Promise<Values> {
  using stack = new DisposableStack()
  const writer = stack.use(new Connection(site.url))
  let index = 0
  const write = async (value: string): Promise<void> => {
    const path = `${SERVICE}/i${index % PER_SERVICE}`
    const { status, body } = await writer.send(requestTo(site, 'fetch', 'put', { path, value, ttl: someTtl() }))
    if (status !== 200) throw new Error(`a write was answered with ${status}`)
    index = JSON.parse(body).node.modifiedIndex
  }
  await write(fillerOf(VALUE_BYTES))
  const watchers = await inBatches(Array.from({ length: Math.min(WATCHERS, effort.watchers) }), async () => {
    const watcher = stack.use(new Connection(site.url))
    // A real watcher lists first, too.
    await watcher.send(requestTo(site, 'fetch', 'list', { path: SERVICE }))
    return watcher
  })
  const feed = async (seconds: number): Promise<number> => {
    let events = 0
    for (const endMs = performance.now() + seconds * 1000; performance.now() < endMs; events += watchers.length) {
      const poll = requestTo(site, 'fetch', 'poll', { path: SERVICE, index: index + 1 })
      const value = fillerOf(VALUE_BYTES)
      const [answers] = await Promise.all([Promise.all(watchers.map((watcher) => watcher.send(poll))), write(value)])
      const wrong = answers.find(({ status, body }) => status !== 200 || !body.includes(value))
      if (wrong !== undefined) throw new Error(`a wrong answer to a poll: ${wrong.status} ${wrong.body.slice(0, 200)}`)
    }
    return events
  }
  await feed(effort.warmUpSeconds)
  await onWarm?.()
  const [fromMs, before] = [performance.now(), cpuMicros(site.pids)]
  const events = await feed(effort.seconds)
  return { rate: (events * 1000) / (performance.now() - fromMs), cpuMicros: (cpuMicros(site.pids) - before) / events }
}
