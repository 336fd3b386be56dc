/** The HTTP status server of an agent: `/status` as JSON, `/metrics` for Prometheus, and `/health` for a supervisor. */

import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import type { HostPort } from '../catalog/names.ts'
import { declineUpgrade, keepParsingAfterUpgradeOffers } from '../platform/upgrade-offers.ts'

const CONNECTIONS_MAX = 64
const REQUEST_MS_MAX = 5_000

/** A metric with one value, or several values with labels. A name that ends in `_total` is a counter. */
export type StatusMetric = readonly [
  name: string,
  help: string,
  value: number | readonly (readonly [Record<string, string>, number])[],
]

export interface StatusPages {
  /** Returns JSON text. */
  status(): string
  /** If omitted, `/health` is not served. */
  health?(): { readonly isHealthy: boolean; readonly json: string }
  readonly metricsPrefix: string
  metrics(): readonly StatusMetric[]
}

export interface StatusServer {
  readonly port: number
  close(): Promise<void>
}

/** Rejects if the address cannot be bound. */
export async function serveStatus({ host, port }: HostPort, pages: StatusPages): Promise<StatusServer> {
  // Imported lazily: most agents serve no status, and start faster without it.
  const prometheus = await import('prom-client')
  const responseFor = async (path: string | undefined): Promise<readonly [number, string, string]> => {
    if (path === '/status') return [200, 'application/json', pages.status()]
    if (path === '/metrics') return [200, 'text/plain; version=0.0.4', await metricsText(prometheus, pages)]
    const health = path === '/health' ? pages.health?.() : undefined
    if (health !== undefined) return [health.isHealthy ? 200 : 503, 'application/json', health.json]
    return [404, 'text/plain', pages.health ? 'try /status, /metrics or /health\n' : 'try /status or /metrics\n']
  }
  const server = createServer(
    { requestTimeout: REQUEST_MS_MAX, headersTimeout: REQUEST_MS_MAX, shouldUpgradeCallback: declineUpgrade },
    ({ url }, response) => {
      responseFor(url?.split('?', 1)[0]).then(
        ([status, type, text]) =>
          response.writeHead(status, { 'content-type': type, 'content-length': Buffer.byteLength(text) }).end(text),
        (error: unknown) => response.writeHead(500).end(`${error}\n`),
      )
    },
  )
  server.on('connection', keepParsingAfterUpgradeOffers)
  server.maxConnections = CONNECTIONS_MAX
  // The error listener stays attached: a later error is a connection that could not be accepted, and must not end the process.
  await new Promise<void>((done, failed) => server.on('error', failed).listen({ host, port }, done))
  return {
    port: (server.address() as AddressInfo).port,
    close: () => new Promise((done) => server.close(() => done()).closeAllConnections()),
  }
}

function metricsText({ Counter, Gauge, Registry }: typeof import('prom-client'), pages: StatusPages): Promise<string> {
  const registry = new Registry()
  for (const [name, help, value] of pages.metrics()) {
    const series = typeof value === 'number' ? [[{}, value] as const] : value
    if (series[0] === undefined) continue
    const options = {
      name: pages.metricsPrefix + name,
      help,
      labelNames: Object.keys(series[0][0]),
      registers: [registry],
    }
    const metric = name.endsWith('_total') ? new Counter(options) : new Gauge(options)
    for (const [labels, number] of series) metric.inc(labels, number)
  }
  return registry.metrics()
}

export function indentedJson(value: object): string {
  return `${JSON.stringify(value, undefined, 2)}\n`
}
