/** Tests that muster's outgoing connections verify the server even when the host application sets `NODE_TLS_REJECT_UNAUTHORIZED=0`. */
import { once } from 'node:events'
import { createServer } from 'node:https'
import { createSecureContext } from 'node:tls'
import { expect, onTestFinished, test, vi } from 'vitest'
import { requestEngine } from '../../src/agents/engine-client.ts'
import { engineTarget } from '../../src/agents/engine-target.ts'
import { checkHttp } from '../../src/agents/register/checks/http-check.ts'
import { fetchListing } from '../../src/peer/listing.ts'
import { DiscoveryRegistry } from '../../src/server/bootstrap/token-registry.ts'
import { Upstreams } from '../../src/server/proxy/upstreams.ts'
import { TestAuthority } from '../support/certificates.ts'
import { NODE } from '../support/child.ts'
import { MUSTER } from '../support/commands.ts'
import { clientOf, shortClientOf } from '../support/odd-server.ts'
import { startChild } from '../support/scratch.ts'

const VARIABLE = 'NODE_TLS_REJECT_UNAUTHORIZED'
const ca = new TestAuthority().cert
const stranger = new TestAuthority().issue()
const oneAttempt = { tls: { ca }, retry: { attemptsMax: 1 } }
const side = {
  connectOptions: () => ({ secureContext: createSecureContext({ ca }) }),
  describeTlsError: () => undefined,
}

const CALLERS = {
  'the client library': (url) => clientOf([url], oneAttempt).get('/a'),
  'an agent': (url) => clientOf([url], { ...oneAttempt, lean: true }).get('/a'),
  'a CLI command': (url) => shortClientOf([url], oneAttempt).get('/a'),
  'a member that dials a peer': (url) => fetchListing(url, side, 30_000),
  'a health check': (url) => checkHttp({ kind: 'http', url, ca }, AbortSignal.timeout(30_000)),
  registrator: (url) => requestEngine(engineTarget(url, { ca }), { method: 'GET', path: '/', timeoutMs: 30_000 }),
  'muster healthcheck': (url) =>
    startChild(NODE, [MUSTER, 'healthcheck', '--url', url], { env: { [VARIABLE]: '0' } }).exited,
  'a proxy': (url) => {
    const upstreams = new Upstreams({ dialTimeoutMs: 0, writeTimeoutMs: 0, readTimeoutMs: 0, tls: side })
    return upstreams
      .dispatcherFor(url)
      .request({ method: 'GET', path: '/' })
      .finally(() => upstreams.close())
  },
  discovery: (url) => {
    const registry = new DiscoveryRegistry({ url, proxy: '' })
    return registry.read().finally(() => registry.close())
  },
}

/** The requests that a server with a certificate of an unknown CA gets, once it has got a connection. */
async function requestsAtStranger(call) {
  vi.stubEnv(VARIABLE, '0')
  const warning = vi.spyOn(process, 'emitWarning').mockReturnValue()
  let requests = 0
  const server = createServer(stranger, (_, response) => response.end(`${++requests}`))
  onTestFinished(() => {
    server.close().closeAllConnections()
    warning.mockRestore()
    vi.unstubAllEnvs()
  })
  await once(server.listen(0, '127.0.0.1'), 'listening')
  await Promise.all([once(server, 'connection'), call(`https://127.0.0.1:${server.address().port}`).catch(() => {})])
  return requests
}

test.for(Object.keys(CALLERS))(
  '%s sends no request to a server with an untrusted certificate, despite NODE_TLS_REJECT_UNAUTHORIZED=0',
  async (name) => {
    expect(await requestsAtStranger(CALLERS[name])).toBe(0)
  },
)

test('the client option tls.rejectUnauthorized: false still disables certificate verification', async () => {
  const call = (url) => clientOf([url], { ...oneAttempt, tls: { rejectUnauthorized: false } }).get('/a')
  expect(await requestsAtStranger(call)).toBe(1)
})
