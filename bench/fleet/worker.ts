/** A worker process that runs part of the fleet's simulated agents. A single process could not keep all their connections open. */

import { once } from 'node:events'
import process from 'node:process'
import { createSecureContext } from 'node:tls'
import { SimulatedAgent } from './agent.ts'
import type { FleetSpec, HealthChange, WorkerReport } from './spec.ts'

/** The number of agents that start concurrently. */
const START_CONCURRENCY = 48
/** The fraction of instances that change health each minute. */
const CHANGE_RATIO_PER_MINUTE = 1 / 100
/** The maximum number of instances that are critical at a time. */
const CRITICAL_MAX = 10

const [spec] = (await once(process, 'message')) as [FleetSpec]
const secureContext = createSecureContext({ ca: spec.ca })
const agents = spec.tokens.map((token, at) => new SimulatedAgent(spec.first + at, token, secureContext, spec))
const changes: HealthChange[] = []
const pendingAgents = agents.values()
await Promise.all(
  Array.from({ length: START_CONCURRENCY }, async () => {
    for (const agent of pendingAgents) await agent.start()
  }),
)
process.on('message', report)
process.once('message', () =>
  setInterval(
    changeOneInstance,
    60_000 / (agents.flatMap(({ instances }) => instances).length * CHANGE_RATIO_PER_MINUTE),
  ),
)
process.on('disconnect', () => process.exit())
report()

function report(): void {
  const lost = agents.flatMap(({ instances }) => instances).reduce((sum, instance) => sum + instance.lostCount, 0)
  process.send?.({
    lost,
    endpoints: agents.map(({ endpoint }) => endpoint),
    changes: changes.splice(0),
  } satisfies WorkerReport)
}

const recoveries: (() => Promise<HealthChange>)[] = []
const unhealthyInstances = new Set<object>()

/** Makes a random instance critical or, once `CRITICAL_MAX` are, lets the oldest critical instance recover. */
async function changeOneInstance(): Promise<void> {
  if (recoveries.length >= CRITICAL_MAX)
    return void changes.push(await (recoveries.shift() as () => Promise<HealthChange>)())
  const agent = agents[Math.floor(Math.random() * agents.length)]
  const instance = agent?.instances[Math.floor(Math.random() * agent.instances.length)]
  if (agent === undefined || instance === undefined || unhealthyInstances.has(instance)) return
  unhealthyInstances.add(instance)
  changes.push(await agent.toggleHealth(instance))
  recoveries.push(() => agent.toggleHealth(instance).finally(() => unhealthyInstances.delete(instance)))
}
