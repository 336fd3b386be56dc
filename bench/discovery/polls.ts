/**
 * The long-poll benchmark: one writer, and watchers that poll one service with `waitIndex`, using the requests recorded from `fetch`.
 *
 * Each write is sent after all watchers have received the previous event and polled again. This keeps them from falling behind and reading
 * from the history instead.
 */
import { RawConnection } from '../clients/connection.ts'
import { cpuMicros } from '../cpu.ts'
import { randomValue } from '../requests.ts'
import type { DeploymentContext, MetricValues } from '../row.ts'
import { inBatches } from '../rows/tokens.ts'
import { requestTo } from './replays.ts'
import { INSTANCES_PER_SERVICE, randomTtl, VALUE_BYTES } from './services.ts'

const WATCHERS = 500
const SERVICE = '/v2/keys/services/s0'

export async function pollService({ deployment, workload, onWarmedUp }: DeploymentContext): Promise<MetricValues> {
  using stack = new DisposableStack()
  const writer = stack.use(new RawConnection(deployment.url))
  let index = 0
  const write = async (value: string): Promise<void> => {
    const path = `${SERVICE}/i${index % INSTANCES_PER_SERVICE}`
    const { status, body } = await writer.send(requestTo(deployment, 'fetch', 'put', { path, value, ttl: randomTtl() }))
    if (status !== 200) throw new Error(`a write was answered with ${status}`)
    index = JSON.parse(body).node.modifiedIndex
  }
  await write(randomValue(VALUE_BYTES))
  const watchers = await inBatches(Array.from({ length: Math.min(WATCHERS, workload.watchers) }), async () => {
    const watcher = stack.use(new RawConnection(deployment.url))
    // A real watcher also lists the service first.
    await watcher.send(requestTo(deployment, 'fetch', 'list', { path: SERVICE }))
    return watcher
  })
  const writeFor = async (seconds: number): Promise<number> => {
    let events = 0
    for (const endMs = performance.now() + seconds * 1000; performance.now() < endMs; events += watchers.length) {
      const poll = requestTo(deployment, 'fetch', 'poll', { path: SERVICE, index: index + 1 })
      const value = randomValue(VALUE_BYTES)
      const [responses] = await Promise.all([Promise.all(watchers.map((watcher) => watcher.send(poll))), write(value)])
      const incorrect = responses.find(({ status, body }) => status !== 200 || !body.includes(value))
      if (incorrect !== undefined)
        throw new Error(`a wrong answer to a poll: ${incorrect.status} ${incorrect.body.slice(0, 200)}`)
    }
    return events
  }
  await writeFor(workload.warmUpSeconds)
  await onWarmedUp?.()
  const fromMs = performance.now()
  const before = cpuMicros(deployment.pids)
  const events = await writeFor(workload.seconds)
  return {
    rate: (events * 1000) / (performance.now() - fromMs),
    cpuMicros: (cpuMicros(deployment.pids) - before) / events,
  }
}
