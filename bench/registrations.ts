/**
 * `node bench/registrations.ts [instances…]`: measures Consul's agent API at a muster proxy, and at Consul if it is on the PATH.
 *
 * Ten callers register the instances with a TTL check, send heartbeats, and deregister them, without TLS or auth. The CPU is that of the
 * proxy and three members, or of three Consul servers of which one is the agent. Each size runs twice, and the second round counts.
 */

import process from 'node:process'
import pMap from 'p-map'
import { request } from 'undici'
import { eventually } from '../tests/support/eventually.ts'
import { freePort } from '../tests/support/free-port.ts'
import { BenchCluster } from './cluster.ts'
import { type RunningServers, startConsul } from './consul.ts'
import { CHECKOUT_ROOT, isInstalled, resolveContender } from './contenders.ts'
import { cpuMicros } from './cpu.ts'
import { getText } from './requests.ts'
import { Workspace } from './workspace.ts'

const CALLERS = 10
const HEARTBEATS = 5_000
const sizes = process.argv.length > 2 ? process.argv.slice(2).map(Number) : [20, 200]
const workspace = new Workspace()

async function startProxy(): Promise<RunningServers> {
  const cluster = await BenchCluster.start(resolveContender('muster'), workspace)
  const url = `http://127.0.0.1:${await freePort()}`
  const options = ['--proxy=on', `--data-dir=${workspace.createFolder('proxy')}`, `--listen-client-urls=${url}`]
  const members = `--initial-cluster=${cluster.members[0]?.options.initialCluster}`
  const args = [`${CHECKOUT_ROOT}/dist/bin/musterd.js`, ...options, members, '--log-level=error']
  const { pid = 0 } = workspace.spawn(process.execPath, args, { output: 'drop' })
  await eventually('the proxy', async () => (await getText(`${url}/version`)).status === 200)
  return { urls: [url], pids: [pid, ...cluster.pids], stop: () => cluster.stop() }
}

/** Returns the wall time and the CPU of one request. */
async function measure({ urls, pids }: RunningServers, count: number, requestAt: (at: number) => readonly string[]) {
  const [startMs, startMicros] = [performance.now(), cpuMicros(pids)]
  const send = async (at: number): Promise<void> => {
    const [path, body = null] = requestAt(at)
    const response = await request(`${urls[0]}/v1/agent/${path}`, { method: 'PUT', body })
    const text = await response.body.text()
    if (response.statusCode !== 200) throw new Error(`${path}: ${text}`)
  }
  await pMap(Array(count).keys(), send, { concurrency: CALLERS })
  const cpuMs = (cpuMicros(pids) - startMicros) / 1000
  return `${((count / (performance.now() - startMs)) * 1000).toFixed(0)}/s, ${(cpuMs / count).toFixed(2)} ms of CPU`
}

async function runRound(servers: RunningServers, size: number): Promise<string> {
  const register = await measure(servers, size, (at) => {
    const service = { ID: `i${at}`, Name: `s${at % 10}`, Port: 80, Check: { TTL: '1h', Status: 'passing' } }
    return ['service/register', JSON.stringify(service)]
  })
  const heartbeat = await measure(servers, HEARTBEATS, (at) => [`check/pass/service:i${at % size}`])
  const deregister = await measure(servers, size, (at) => [`service/deregister/i${at}`])
  return `register ${register}; heartbeat ${heartbeat}; deregister ${deregister}`
}

const systems = { muster: startProxy, ...(isInstalled('consul') && { Consul: () => startConsul(workspace, 3) }) }
for (const [name, start] of Object.entries(systems)) {
  const servers = await start()
  for (const size of sizes) {
    await runRound(servers, size)
    process.stdout.write(`${name}, ${size} instances: ${await runRound(servers, size)}\n`)
  }
  await servers.stop()
}
process.exit(0)
