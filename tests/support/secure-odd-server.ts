/** A server with TLS that wants a token, as in production, and otherwise answers in whatever way a test wants. */
import { once } from 'node:events'
import { createServer } from 'node:https'
import { onTestFinished } from 'vitest'
import { TestAuthority } from './certificates.ts'
import { freePort } from './free-port.ts'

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
