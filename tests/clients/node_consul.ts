/** A program that registers with Consul's agent through the `consul` package from npm. `registrants.ts` describes how it behaves. */
import { readFileSync } from 'node:fs'
import { createServer } from 'node:http'
import Consul from 'consul'

const PAUSE_MS = 250

const [url, caFile, token, service, port, peerService] = process.argv.slice(2)
const { hostname, port: agentPort, protocol } = new URL(url)
const consul = new Consul({
  host: hostname,
  port: Number(agentPort),
  secure: protocol === 'https:',
  ca: readFileSync(caFile),
  defaults: token === '' ? {} : { token },
})
const id = `${service}-${port}`
const logError = (error: Error) => console.error(error.message)

let isHealthy = true
process.on('SIGUSR2', () => {
  isHealthy = !isHealthy
})
process.on('SIGTERM', async () => {
  await consul.agent.service.deregister(id)
  process.exit()
})
createServer((_, response) => response.writeHead(isHealthy ? 200 : 503).end()).listen(Number(port), '127.0.0.1')

await consul.agent.service.register({
  id,
  name: service,
  address: '127.0.0.1',
  port: Number(port),
  checks: [
    { name: 'health', http: `http://127.0.0.1:${port}/health`, interval: '1s', deregistercriticalserviceafter: '1m' },
    { name: 'heartbeat', ttl: '3s' },
  ],
})
// The heartbeats always pass, so the instance's status depends on the worse of its two checks.
setInterval(() => consul.agent.check.pass(`service:${id}:2`).catch(logError), PAUSE_MS)

consul
  .watch({ method: consul.health.service, options: { service: peerService, passing: true }, backoffMax: PAUSE_MS })
  .on('error', logError)
  .on('change', (entries) => {
    const addresses = entries.map(({ Service }) => `${Service.Address}:${Service.Port}`)
    console.log(`peers [${addresses.sort().join(' ')}]`)
  })
