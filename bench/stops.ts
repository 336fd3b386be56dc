/**
 * `node bench/stops.ts`: measures how long an agent takes from SIGTERM until it has deregistered its instances and exited.
 */
import { once } from 'node:events'
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import process from 'node:process'
import { discoverNow } from '../src/catalog/discover.ts'
import { startServer } from '../src/entry/server.ts'
import { eventually } from '../tests/support/eventually.ts'
import { CHECKOUT_ROOT } from './contenders.ts'
import { median } from './statistics.ts'
import { Workspace } from './workspace.ts'

const ROUNDS = 5

await using server = await startServer()
await using client = server.client()
const workspace = new Workspace()
const folder = workspace.createFolder('agent')

async function countRegistered(): Promise<number> {
  return (await discoverNow(client, 'web')).instances.length
}

async function measureStopMs(count: number): Promise<number> {
  const file = join(folder, 'services.json')
  const services = Array.from({ length: count }, (_, at) => ({ name: 'web', host: '10.0.0.5', port: 10_000 + at }))
  writeFileSync(file, JSON.stringify({ services }))
  const args = [join(CHECKOUT_ROOT, 'dist/bin/muster.js'), 'register', '--file', file, '--endpoints', server.url]
  const agent = workspace.spawn(process.execPath, args, { output: 'drop', errorFile: join(folder, 'errors') })
  await eventually('all instances', async () => (await countRegistered()) === count)
  const beganMs = performance.now()
  agent.kill('SIGTERM')
  await once(agent, 'exit')
  const tookMs = performance.now() - beganMs
  if ((await countRegistered()) > 0) throw new Error('the agent left instances behind')
  return tookMs
}

try {
  for (const count of [1, 300]) {
    const times: number[] = []
    for (let round = 0; round < ROUNDS; round += 1) times.push(await measureStopMs(count))
    console.log(`${count} instances: median ${median(times).toFixed(0)} ms`)
  }
} finally {
  workspace.close()
}
