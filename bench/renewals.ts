/**
 * `node bench/renewals.ts [seconds] [system]`: measures the CPU time that three servers spend on one renewal of a service instance.
 *
 * Each system gets 10,000 instances on 1,000 agents, which renew every 10 s, without TLS or auth. Each agent has one connection, and the
 * agents are spread over the servers. Consul gets a tenth of the instances, renewed ten times as often, because a Consul agent takes many
 * minutes to register thousands. Needs `etcd` and `consul` on the PATH.
 */

import { once } from 'node:events'
import { connect } from 'node:http2'
import process from 'node:process'
import { setTimeout as sleep } from 'node:timers/promises'
import { Client } from 'undici'
import { type RegistrationKey, registrationKeysOf } from '../src/catalog/layouts/keys.ts'
import { makeInstance } from '../src/catalog/record.ts'
import { BenchCluster } from './cluster.ts'
import { type RunningServers, startConsul } from './consul.ts'
import { resolveContender } from './contenders.ts'
import { cpuMicros } from './cpu.ts'
import { FORM_HEADERS } from './requests.ts'
import { Workspace } from './workspace.ts'

const AGENTS = 1000
const INSTANCES_PER_AGENT = 10
/** The interval between the renewals of consecutive agents. */
const AGENT_STAGGER_MS = 10
const WARM_UP_MS = 10_000
/** Longer than it takes to register all instances. The TTL does not affect the cost of a renewal. */
const TTL_S = 600
const seconds = Number(process.argv[2] ?? 30)
const workspace = new Workspace()

/** Registers the instances of one agent. @returns A function that renews all of them. */
type Register = (url: string, ids: readonly number[]) => Promise<() => Promise<void>>

function keysAndValues(at: number): readonly RegistrationKey[] {
  const instance = makeInstance({ name: `s${at % 100}`, id: `i${at}`, host: '10.0.0.1', port: at + 1, ttl: TTL_S })
  return registrationKeysOf(instance, ['registrator'], { prefix: '/services', domain: '', exposedPort: instance.port })
}

/** @param usesBatchRenewal Whether to use muster's batch renewal request. Otherwise each key is refreshed separately. */
const registerWithKeys =
  (usesBatchRenewal: boolean): Register =>
  async (url, ids) => {
    const send = senderTo(url)
    const written = ids.flatMap(keysAndValues)
    for (const { path, value } of written)
      await send('PUT', `/v2/keys${path}`, `ttl=${TTL_S}&value=${encodeURIComponent(value)}`)
    const keys = written.map(({ path }) => path)
    return async () => {
      if (usesBatchRenewal) return send('POST', '/muster/v1/renew', JSON.stringify({ keys, ttl: TTL_S }))
      for (const key of keys) await send('PUT', `/v2/keys${key}`, `refresh=true&prevExist=true&ttl=${TTL_S}`)
    }
  }

/** One lease for each instance, renewed over one gRPC stream for each agent. Keys on a lease add nothing to a renewal. */
const registerWithLeases: Register = async (url, ids) => {
  // The offset makes each lease id a three-byte protobuf varint, and avoids id 0, which would let etcd choose the id.
  const messages = ids
    .map((id) => id + 2 ** 14)
    .map((id) => [0x08, 0x80 | (id & 0x7f), 0x80 | ((id >> 7) & 0x7f), id >> 14])
  const grant = senderTo(url)
  for (const id of ids) await grant('POST', '/v3/lease/grant', JSON.stringify({ TTL: TTL_S, ID: id + 2 ** 14 }))
  const headers = {
    ':method': 'POST',
    ':path': '/etcdserverpb.Lease/LeaseKeepAlive',
    'content-type': 'application/grpc',
    te: 'trailers',
  }
  const stream = connect(url)
    .on('error', () => {})
    .request(headers)
    .on('error', () => {})
  return async () => {
    for (const message of messages) {
      stream.write(Buffer.from([0, 0, 0, 0, message.length, ...message]))
      const [response] = (await once(stream, 'data')) as [Buffer]
      // The response ends with the TTL, unless the lease is unknown.
      if (!response.subarray(-3).equals(Buffer.from([0x18, 0x80 | (TTL_S & 0x7f), TTL_S >> 7])))
        throw new Error('a lease was not renewed')
    }
  }
}

/** One TTL check for each instance, registered with a Consul server that acts as its agent. */
const registerWithChecks: Register = async (url, ids) => {
  const send = senderTo(url)
  for (const id of ids) {
    const service = { ID: `i${id}`, Name: `s${id % 100}`, Port: 80, Check: { TTL: `${TTL_S}s`, Status: 'passing' } }
    await send('PUT', '/v1/agent/service/register', JSON.stringify(service))
  }
  return async () => {
    for (const id of ids) await send('PUT', `/v1/agent/check/pass/service:i${id}`, '')
  }
}

const SYSTEMS: Readonly<Record<string, readonly [() => Promise<RunningServers>, Register, agents?: number]>> = {
  'muster, one request for each agent': [() => startCluster('muster'), registerWithKeys(true)],
  'etcd v2, a refresh for each of two keys': [() => startCluster('etcd'), registerWithKeys(false)],
  'etcd v3, a lease for each instance': [() => startCluster('etcd'), registerWithLeases],
  'Consul, a TTL check for each instance': [() => startConsul(workspace, 3), registerWithChecks, AGENTS / 10],
}

for (const [title, [start, register, agents = AGENTS]] of Object.entries(SYSTEMS)) {
  if (!title.startsWith(process.argv[3] ?? '')) continue
  const servers = await start()
  const renewers: (() => Promise<void>)[] = []
  const agentNumbers = Array.from({ length: agents }, (_, at) => at).values()
  const registering = Array.from({ length: 30 }, async () => {
    for (const agent of agentNumbers) {
      const ids = Array.from({ length: INSTANCES_PER_AGENT }, (_, at) => agent * INSTANCES_PER_AGENT + at)
      renewers.push(await register(servers.urls[agent % servers.urls.length] as string, ids))
    }
  })
  await Promise.all(registering)
  await renewFor(renewers, WARM_UP_MS / (agents * AGENT_STAGGER_MS))
  const rounds = Math.ceil((seconds * 1000) / (agents * AGENT_STAGGER_MS))
  const before = cpuMicros(servers.pids)
  await renewFor(renewers, rounds)
  const micros = (cpuMicros(servers.pids) - before) / (rounds * agents * INSTANCES_PER_AGENT)
  process.stdout.write(`${title}: ${micros.toFixed(0)} us of CPU\n`)
  await servers.stop()
}
process.exit(0)

async function renewFor(renewers: readonly (() => Promise<void>)[], rounds: number): Promise<void> {
  const fromMs = performance.now()
  const running = renewers.map(async (renew, at) => {
    for (let round = 0; round < rounds; round += 1) {
      await sleep(Math.max(0, fromMs + (round * renewers.length + at) * AGENT_STAGGER_MS - performance.now()))
      await renew()
    }
  })
  await Promise.all(running)
}

function senderTo(url: string): (method: 'PUT' | 'POST', path: string, body: string) => Promise<void> {
  const client = new Client(url, { keepAliveTimeout: 600_000 })
  return async (method, path, body) => {
    const response = await client.request({ method, path, body, headers: FORM_HEADERS })
    const text = await response.body.text()
    if (response.statusCode >= 300 || text.includes('errorCode')) throw new Error(`${path}: ${text}`)
  }
}

async function startCluster(name: string): Promise<RunningServers> {
  const cluster = await BenchCluster.start(resolveContender(name), workspace)
  return { urls: cluster.members.map(({ clientUrl }) => clientUrl), pids: cluster.pids, stop: () => cluster.stop() }
}
