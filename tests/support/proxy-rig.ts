/** Starts a proxy in the test's process, with the CA and the token of `secure-odd-server.ts`. */
import { createSecureContext } from 'node:tls'
import { onTestFinished } from 'vitest'
import { ProxyServer, type ProxyServerOptions } from '../../src/server/proxy/proxy-server.ts'
import { eventually } from './eventually.ts'
import { SECURE } from './secure-odd-server.ts'

/** A proxy for members at `clientUrls`, which are asked in this order. */
export async function proxyFor(clientUrls: readonly string[], options: Partial<ProxyServerOptions> = {}) {
  const remembered: (readonly string[])[] = []
  const lines: string[] = []
  const note = (_: object, message: string): void => void lines.push(message)
  const proxy = new ProxyServer({
    isReadonly: false,
    peerUrls: ['http://10.0.0.1:2380'],
    failureWaitMs: 60_000,
    refreshIntervalMs: 60_000,
    dialTimeoutMs: 1000,
    writeTimeoutMs: 5000,
    readTimeoutMs: 0,
    responseTimeoutMs: 10_000,
    probeMs: 600_000,
    fetchMemberList: async () => ({ members: [{ peerURLs: ['http://10.0.0.1:2380'], clientURLs: clientUrls }] }),
    saveCluster: (urls) => remembered.push(urls),
    log: { debug: note, info: note, warn: note, error: note },
    tls: { connectOptions: () => ({ secureContext: createSecureContext(SECURE.tls) }) },
    defaultAuthorization: () => `Bearer ${SECURE.auth.token}`,
    // Leaves every URL where it is.
    random: () => 0.999,
    ...options,
  })
  await proxy.listen([new URL('http://127.0.0.1:0')])
  onTestFinished(() => proxy.close(0))
  const url = proxy.addresses()[0]?.origin ?? ''
  if (clientUrls.length > 0 && options.fetchMemberList === undefined) await endpoints(url, clientUrls.length)
  return { url, proxy, remembered, lines }
}

/** Waits until the proxy knows so many members. */
export function endpoints(url: string, count: number): Promise<readonly string[]> {
  return eventually(`${count} endpoints`, async () => {
    const { endpoints } = (await (await fetch(`${url}/v2/config/local/proxy`)).json()) as { endpoints: string[] }
    return endpoints.length === count && endpoints
  })
}
