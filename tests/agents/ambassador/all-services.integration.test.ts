/** Tests the port that serves all services by the host of each request, with a real member. */
import { createServer } from 'node:http'
import { fetch, ProxyAgent, WebSocket } from 'undici'
import { expect, onTestFinished, test } from 'vitest'
import { Ambassador } from '../../../src/agents/ambassador/ambassador.ts'
import { SERVICES_MAX } from '../../../src/agents/ambassador/services.ts'
import { resolveForwardingOptions } from '../../../src/agents/ambassador/settings.ts'
import { serveAmbassadorStatus } from '../../../src/agents/ambassador/status-pages.ts'
import { SILENT_LOG } from '../../../src/agents/log.ts'
import { clusterOfFile } from '../../support/cluster.ts'
import { patientClientOf } from '../../support/odd-server.ts'
import { deadPort } from '../../support/tcp-proxy.ts'
import { callerOf, serve } from './http-rig.ts'

const cluster = clusterOfFile({ members: 1 })

async function open({ urls = cluster().urls, cache = undefined, waitMs = 0 } = {}) {
  const client = patientClientOf(urls)
  const forwarding = resolveForwardingOptions({ waitMs })
  const listeners = [{ service: undefined, listen: { host: '127.0.0.1', port: 0 } }]
  const ambassador = new Ambassador(listeners, { isHttp: true, client, lookup: {}, forwarding, log: SILENT_LOG, cache })
  onTestFinished(() => ambassador.close(0))
  await ambassador.open()
  const caller = callerOf(ambassador.listeners[0].address.port)
  return {
    ...caller,
    ambassador,
    call: (host) => caller.ask({ headers: { host } }),
    followed: () => ambassador.services.balancers.map(({ service }) => service),
  }
}

/** Registers an instance that answers with its service, the host and the path. */
async function register(name) {
  const server = createServer(({ headers, url }, response) => response.end(`${name} ${headers.host}${url}`))
  const instance = await serve(name, server)
  await patientClientOf(cluster().urls).set(`/services/${name}/one`, `127.0.0.1:${instance.port}`)
  return instance
}

test('the host names the service, with or without .localhost and a port, in any case', async () => {
  await Promise.all(['billing', 'shop.eu'].map(register))
  const { call } = await open()
  for (const host of ['billing', 'billing:80', 'Billing.LOCALHOST:9000', 'billing.localhost.'])
    expect(await call(host)).toBe(`200 billing ${host}/`)
  expect(await call('shop.eu.localhost')).toBe('200 shop.eu shop.eu.localhost/')
})

test.for([true, false])(
  'a client that takes the port for a proxy reaches a service (tunnel: %s)',
  async (proxyTunnel) => {
    await register('stock')
    const dispatcher = new ProxyAgent({ uri: `http://127.0.0.1:${(await open()).port}`, proxyTunnel })
    onTestFinished(() => dispatcher.destroy())
    expect(await (await fetch('http://stock/items?page=2', { dispatcher })).text()).toBe('stock stock/items?page=2')
  },
)

test('a WebSocket client reaches a service through a tunnel', async () => {
  const { server } = await register('chat')
  server.on('upgrade', async ({ headers }, socket) => {
    const key = Buffer.from(`${headers['sec-websocket-key']}258EAFA5-E914-47DA-95CA-C5AB0DC85B11`)
    const accept = Buffer.from(await crypto.subtle.digest('SHA-1', key)).toString('base64')
    socket.write(
      `HTTP/1.1 101 OK\r\nConnection: Upgrade\r\nUpgrade: websocket\r\nSec-WebSocket-Accept: ${accept}\r\n\r\n`,
    )
    socket.on('error', () => {}).write('\x81\x02hi', 'latin1')
  })
  const dispatcher = new ProxyAgent(`http://127.0.0.1:${(await open()).port}`)
  onTestFinished(() => dispatcher.destroy())
  const socket = new WebSocket('ws://chat/room', { dispatcher })
  expect(await new Promise((done) => socket.addEventListener('message', ({ data }) => done(data)))).toBe('hi')
})

test('an address that is not registered is never reached, however it is asked for', async () => {
  const stranger = await serve('stranger')
  const { ask, raw, call, followed } = await open()
  for (const host of [
    `127.0.0.1:${stranger.port}`,
    `localhost:${stranger.port}`,
    `[::1]:${stranger.port}`,
    '_meta',
    '..',
  ]) {
    expect(await call(host)).toMatch(/^421 .*names no service/)
    expect(await ask({ path: `http://${host}/`, headers: { host: 'billing' } })).toMatch(/^421/)
    const tunnel = raw(`CONNECT ${host} HTTP/1.1\r\n\r\nGET / HTTP/1.1\r\nHost: ${host}\r\n\r\n`)
    await expect.poll(() => tunnel.heard).toMatch(/HTTP\/1.1 (421|400)/)
  }
  expect(await call(`unknown.localhost:${stranger.port}`)).toMatch(/^503 .*muster discover unknown --all/)
  expect([stranger.sockets.size, followed()]).toEqual([0, []])
})

test('a service that the store refuses to show gets 503, and is not asked for afterwards', async () => {
  const refusal = JSON.stringify({ errorCode: 110, message: 'The request requires user authentication', index: 1 })
  const store = await serve(
    'store',
    createServer((_, response) => response.writeHead(401).end(refusal)),
  )
  const { call, followed } = await open({ urls: [`http://127.0.0.1:${store.port}`] })
  expect(await call('secret')).toMatch(/^503 .*cannot read the instances of "secret"/)
  expect(followed()).toEqual([])
})

test('at the limit of services, the least recently used one is forgotten', async () => {
  const { port } = await register('first')
  const names = Array.from({ length: SERVICES_MAX }, (_, number) => `many-${number}`)
  const client = patientClientOf(cluster().urls)
  await Promise.all(names.map((name) => client.set(`/services/${name}/one`, `127.0.0.1:${port}`)))
  const { call, followed } = await open()
  for (const name of ['first', ...names.slice(0, -1), 'first', names.at(-1)]) expect(await call(name)).toMatch(/^200/)
  expect(followed()).toEqual(['first', ...names.slice(1)])
})

test('while the store is away, a service comes from the cache or gets 503, and too many names are refused', async () => {
  const saved = new Map([['cached', { name: 'cached', instances: [await serve('a')], index: 1, stale: false }]])
  const cache = { get: (key) => saved.get(key), set() {}, logFallbackOnce() {} }
  const { call, ambassador } = await open({ urls: [`http://127.0.0.1:${await deadPort()}`], cache })
  expect(await Promise.all([call('cached'), call('other')])).toEqual([
    '200 a',
    expect.stringMatching(/^503 .*cannot read the instances of "other"/),
  ])
  for (let number = 0; number < SERVICES_MAX; number += 1) ambassador.services.acquire(`busy-${number}`).activeCalls = 1
  expect(await call('more')).toMatch(/^503 .*more than 256 services/)
})

test('the status and the metrics show the port and each service in use', async () => {
  await register('mail')
  const { call, ambassador } = await open()
  await call('mail')
  const status = await serveAmbassadorStatus({ host: '127.0.0.1', port: 0 }, ambassador)
  onTestFinished(() => status.close())
  const page = (path) => fetch(`http://127.0.0.1:${status.port}${path}`)
  expect((await (await page('/status')).json()).services).toMatchObject([
    { service: '*', accepted: 1 },
    { service: 'mail', calls: 1, instances: [{ id: 'one', taken: 1 }] },
  ])
  expect(await (await page('/metrics')).text()).toContain('muster_ambassador_calls_total{service="mail"} 1')
  expect((await page('/health')).status).toBe(200)
})
