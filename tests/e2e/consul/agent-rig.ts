/** A member with TLS and tokens, and proxies in the test's process that take Consul's registrations for it. Contains no assertions. */
import { once } from 'node:events'
import { createServer } from 'node:http'
import { createSecureContext } from 'node:tls'
import { onTestFinished } from 'vitest'
import { askConsul } from '../../support/consul-rig.ts'
import { initCluster } from '../../support/init-cluster.ts'
import { proxyFor } from '../../support/proxy-rig.ts'
import { scratchDir } from '../../support/scratch.ts'

/** A busy machine must not look like an outage. */
const PATIENT = { permissionMsMax: 30_000, storedMsMax: 30_000 }

export async function openAgentSite() {
  const cluster = await initCluster(['a'])
  const [member] = await cluster.startMembers()
  await cluster.run('muster service add shop --out shop.json && muster service add billing --out billing.json')
  const connectionOf = (name) => JSON.parse(cluster.read(`${name}.json`))
  const { ca } = connectionOf('shop')
  const tokens = { shop: connectionOf('shop').token, billing: connectionOf('billing').token }
  const admin = cluster.connect()

  /** The proxy lends the token of `shop`. Pass the `folder` of an earlier proxy to restart it. */
  const startProxy = async ({ node = 'one', folder = undefined, limits = {}, ...options } = {}) => {
    folder ??= `${await scratchDir()}/registrations`
    const rig = await proxyFor([cluster.seats[0].url], {
      agent: { folder, node, address: '127.0.0.1', limits: { ...PATIENT, ...limits } },
      tls: { connectOptions: () => ({ secureContext: createSecureContext({ ca }) }) },
      defaultAuthorization: () => `Bearer ${tokens.shop}`,
      failureWaitMs: 0,
      ...options,
    })
    await rig.proxy.resumeRegistrations()
    return { ...rig, folder, ...callerAt(rig.url) }
  }

  /** The status of each instance in the store, by id. */
  const statusesOf = async (name) => {
    const { instances } = await admin.discoverNow(name, { healthyOnly: false })
    return Object.fromEntries(instances.map(({ id, status }) => [id, status]))
  }
  return { cluster, member, admin, tokens, startProxy, statusesOf, statuses: () => statusesOf('shop') }
}

export function callerAt(url) {
  const put = async (target, json = undefined, headers = {}) => {
    const text = typeof json === 'object' ? JSON.stringify(json) : json
    const { status, body } = await askConsul(url, `agent/${target}`, { method: 'PUT', body: text, headers })
    return { status, body }
  }
  return {
    put,
    get: async (target) => (await askConsul(url, target)).body,
    register: (fields = {}, query = '') => put(`service/register${query}`, { Name: 'shop', Port: 8080, ...fields }),
  }
}

/** A program whose health page answers with the `status` that the test has set. */
export async function startProgram() {
  const server = createServer((request, response) => {
    program.requests.push({ method: request.method, url: request.url, ...request.headers })
    response.writeHead(program.status).end('password=hunter2')
  })
  await once(server.listen(0, '127.0.0.1'), 'listening')
  onTestFinished(() => server.close().closeAllConnections())
  const { port } = server.address()
  const program = {
    port,
    status: 200,
    requests: [],
    check: { HTTP: `http://127.0.0.1:${port}/health`, Interval: '1s' },
  }
  return program
}
