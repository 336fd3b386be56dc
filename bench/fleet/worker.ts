/** A process that holds a part of the fleet's agents. One process could not have all their connections open. */

import { once } from 'node:events'
import process from 'node:process'
import { createSecureContext } from 'node:tls'
import { SimulatedAgent } from './agent.ts'
import { type Change, type FleetSpec, PER_AGENT, type Report } from './spec.ts'

/** Agents that begin side by side. */
const AT_ONCE = 48
/** Of the instances, each minute. */
const CHANGING_SHARE = 1 / 100
/** Instances that are critical at a time. */
const CRITICAL_MAX = 10

const [spec] = (await once(process, 'message')) as [FleetSpec]
const trust = createSecureContext({ ca: spec.ca })
const agents = spec.tokens.map((token, at) => new SimulatedAgent(spec.first + at, token, trust, spec))
const changes: Change[] = []
const waiting = agents.values()
await Promise.all(
  Array.from({ length: AT_ONCE }, async () => {
    for (const agent of waiting) await agent.begin()
  }),
)
process.on('message', report)
process.once('message', () => setInterval(change, 60_000 / (agents.length * PER_AGENT * CHANGING_SHARE)))
process.on('disconnect', () => process.exit())
report()

function report(): void {
  const lost = agents.flatMap(({ instances }) => instances).reduce((sum, instance) => sum + instance.lost, 0)
  process.send?.({
    lost,
    endpoints: agents.map(({ endpoint }) => endpoint),
    changes: changes.splice(0),
  } satisfies Report)
}

const critical: (() => Promise<Change>)[] = []
const taken = new Set<object>()

/** One instance fails, or the one that failed first comes back. */
async function change(): Promise<void> {
  if (critical.length >= CRITICAL_MAX) return void changes.push(await (critical.shift() as () => Promise<Change>)())
  const agent = agents[Math.floor(Math.random() * agents.length)]
  const instance = agent?.instances[Math.floor(Math.random() * PER_AGENT)]
  if (agent === undefined || instance === undefined || taken.has(instance)) return
  taken.add(instance)
  changes.push(await agent.flip(instance))
  critical.push(() => agent.flip(instance).finally(() => taken.delete(instance)))
}
