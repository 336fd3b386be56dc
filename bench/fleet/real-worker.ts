/**
 * A process full of real agents, put together as `muster register` does it, and the network between them and the members.
 *
 * While that is cut it swallows everything. No connection survives the cut, as behind a firewall that has lost its state.
 */
import { once } from 'node:events'
import { type AddressInfo, connect, createServer, type Socket } from 'node:net'
import process from 'node:process'
import { SILENT } from '../../src/agents/log.ts'
import { Agent, STORE_REQUESTS_MAX } from '../../src/agents/register/agent.ts'
import { clientStore, requestTimeoutMs } from '../../src/agents/register/client-store.ts'
import { resolveService } from '../../src/agents/register/service.ts'
import { resolveAnnounceOptions } from '../../src/catalog/settings.ts'
import { MusterClient } from '../../src/client/client.ts'
import { type FleetSpec, PER_AGENT, serviceOf, type Traffic } from './spec.ts'

/** Agents that begin side by side. */
const AT_ONCE = 4
const settings = resolveAnnounceOptions({})

const [spec] = (await once(process, 'message')) as [FleetSpec]
const sockets = new Set<Socket>()
let isCut = false
let traffic = { connections: 0, requests: 0 }
const endpoints = await Promise.all(spec.endpoints.map(relayTo))
const waiting = spec.tokens.entries()
await Promise.all(
  Array.from({ length: AT_ONCE }, async () => {
    for (const [number, token] of waiting) await startAgent(number, token)
  }),
)
process.on('disconnect', () => process.exit())
process.on('message', (order) => {
  isCut = order === 'cut'
  if (order === 'mend') for (const socket of sockets) socket.destroy()
  report()
})
report()

function report(): void {
  process.send?.(traffic satisfies Traffic)
  traffic = { connections: 0, requests: 0 }
}

async function startAgent(number: number, token: string): Promise<void> {
  const client = new MusterClient({
    ...{ endpoints, tls: { ca: spec.ca }, auth: { token }, lean: true, connectionsMax: 2 * STORE_REQUESTS_MAX },
    hooks: { request: () => void traffic.requests++ },
  })
  const store = clientStore(client, requestTimeoutMs(settings.refreshMs))
  const agent = new Agent({ store, settings, log: SILENT, follow: client.followTogether.bind(client), shutdownMs: 0 })
  for (let at = 0; at < PER_AGENT; at += 1) {
    const name = `service-${serviceOf(number * PER_AGENT + at, spec.instances)}`
    const host = `10.0.${number >> 8}.${number & 255}`
    agent.add(resolveService({ name, id: `machine-${number}:${at}`, host, port: 8080 + at }, settings.ttl))
  }
  await agent.settled()
}

async function relayTo(endpoint: string): Promise<string> {
  const server = createServer({ noDelay: true }, (near) => {
    traffic.connections += 1
    const far = isCut ? undefined : connect({ host: '127.0.0.1', port: Number(new URL(endpoint).port), noDelay: true })
    carry(near, far)
    if (far !== undefined) carry(far, near)
  }).listen({ host: '127.0.0.1', port: 0, backlog: 4096 })
  await once(server, 'listening')
  return `https://127.0.0.1:${(server.address() as AddressInfo).port}`
}

function carry(from: Socket, to: Socket | undefined): void {
  sockets.add(from)
  from.on('data', (bytes) => isCut || to?.write(bytes)).on('error', () => {})
  from.on('close', () => {
    sockets.delete(from)
    if (!isCut) to?.destroy()
  })
}
