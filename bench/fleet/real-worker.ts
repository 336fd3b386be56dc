/**
 * A worker process that runs many real agents, assembled as in `muster register`, and TCP relays between them and the members.
 *
 * The message `cut` starts a simulated network partition, and `mend` heals it. During the partition the relays drop all data. No connection
 * survives it, as with a firewall that has lost its state.
 */
import { once } from 'node:events'
import { type AddressInfo, connect, createServer, type Socket } from 'node:net'
import process from 'node:process'
import { SILENT_LOG } from '../../src/agents/log.ts'
import { Agent, STORE_REQUESTS_MAX } from '../../src/agents/register/agent.ts'
import { createKeyStore, requestTimeoutMs } from '../../src/agents/register/client-store.ts'
import { resolveService } from '../../src/agents/register/service.ts'
import { resolveRegistrationOptions } from '../../src/catalog/settings.ts'
import { MusterClient } from '../../src/client/client.ts'
import { type AgentTraffic, type FleetSpec, INSTANCES_PER_AGENT, serviceOf } from './spec.ts'

/** The number of agents that start concurrently. */
const START_CONCURRENCY = 4
const settings = resolveRegistrationOptions({})

const [spec] = (await once(process, 'message')) as [FleetSpec]
const sockets = new Set<Socket>()
let isPartitioned = false
let traffic = { connections: 0, requests: 0 }
const endpoints = await Promise.all(spec.endpoints.map(startRelay))
const pendingTokens = spec.tokens.entries()
await Promise.all(
  Array.from({ length: START_CONCURRENCY }, async () => {
    for (const [number, token] of pendingTokens) await startAgent(number, token)
  }),
)
process.on('disconnect', () => process.exit())
process.on('message', (command) => {
  isPartitioned = command === 'cut'
  if (command === 'mend') for (const socket of sockets) socket.destroy()
  report()
})
report()

function report(): void {
  process.send?.(traffic satisfies AgentTraffic)
  traffic = { connections: 0, requests: 0 }
}

async function startAgent(number: number, token: string): Promise<void> {
  const client = new MusterClient({
    endpoints,
    tls: { ca: spec.ca },
    auth: { token },
    lean: true,
    connectionsMax: 2 * STORE_REQUESTS_MAX,
    hooks: { request: () => void traffic.requests++ },
  })
  const store = createKeyStore(client, requestTimeoutMs(settings.refreshMs))
  const agent = new Agent({
    store,
    settings,
    log: SILENT_LOG,
    followDirectories: client.followTogether.bind(client),
    shutdownMs: 0,
  })
  for (let at = 0; at < INSTANCES_PER_AGENT; at += 1) {
    const name = `service-${serviceOf(number * INSTANCES_PER_AGENT + at, spec.instances)}`
    const host = `10.0.${number >> 8}.${number & 255}`
    agent.add(resolveService({ name, id: `machine-${number}:${at}`, host, port: 8080 + at }, settings.ttl))
  }
  await agent.untilStored()
}

async function startRelay(endpoint: string): Promise<string> {
  const server = createServer({ noDelay: true }, (agentSocket) => {
    traffic.connections += 1
    const memberSocket = isPartitioned
      ? undefined
      : connect({ host: '127.0.0.1', port: Number(new URL(endpoint).port), noDelay: true })
    forward(agentSocket, memberSocket)
    if (memberSocket !== undefined) forward(memberSocket, agentSocket)
  }).listen({ host: '127.0.0.1', port: 0, backlog: 4096 })
  await once(server, 'listening')
  return `https://127.0.0.1:${(server.address() as AddressInfo).port}`
}

function forward(from: Socket, to: Socket | undefined): void {
  sockets.add(from)
  from.on('data', (bytes) => isPartitioned || to?.write(bytes)).on('error', () => {})
  from.on('close', () => {
    sockets.delete(from)
    if (!isPartitioned) to?.destroy()
  })
}
