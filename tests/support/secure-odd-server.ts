/** A mock server that uses TLS and requires a token, as in production. The test controls its other responses. */
import { once } from 'node:events'
import { createServer } from 'node:https'
import { onTestFinished } from 'vitest'
import { identityHeaders } from '../../src/platform/cluster-identity.ts'
import { TestAuthority } from './certificates.ts'
import { freePort } from './free-port.ts'
import { clientOf } from './odd-server.ts'

const authority = new TestAuthority()
const { cert, key } = authority.issue()

/** Options for its clients. */
export const SECURE = { tls: { ca: authority.cert }, auth: { token: `muster_${'0'.repeat(48)}` } }

/** It ends with the test. */
export async function startSecureOdd(answer) {
  const [asked, sockets] = [[], []]
  const server = createServer({ cert, key, keepAliveTimeout: 0 }, (request, response) => {
    const isPublic = /^\/(health|version|v2\/members)/.test(request.url)
    if (!isPublic && request.headers.authorization !== `Bearer ${SECURE.auth.token}`)
      return response.writeHead(401).end()
    asked.push(`${request.method} ${request.url}`)
    return answer(request, response)
  })
  server.on('connection', (socket) => sockets.push(socket))
  const port = await freePort()
  await once(server.listen(port, '127.0.0.1'), 'listening')
  const stop = () => server.close().closeAllConnections()
  onTestFinished(stop)
  return { url: `https://127.0.0.1:${port}`, port, asked, sockets, stop }
}

/** A member whose `clusterId`, `founding`, `disks` and `isHealthy` a test may change. Every key has its founding, or else that id, as its value. */
export async function startOfCluster(clusterId, more = {}) {
  const server = await startSecureOdd(({ url }, response) => {
    const node = { key: '/a', value: server.founding ?? server.clusterId }
    response.writeHead(server.isHealthy || url === '/v2/members' ? 200 : 503, identityHeaders(server))
    response.end(JSON.stringify({ action: 'get', node, members: server.members, index: 1, checksums: [0], failed: [] }))
  })
  return Object.assign(server, { clusterId, isHealthy: true, members: [], ...more })
}

/** As `clientOf`, with the CA and the token. */
export function secureClientOf(endpoints, options = {}) {
  return clientOf(endpoints, { ...SECURE, ...options })
}
