/** The ambassador's `/status`, `/health` and `/metrics` pages, served by `../status-server.ts`. */

import { formatAddress } from '../../catalog/names.ts'
import type { StatusServer } from '../status-server.ts'
import { indentedJson, serveStatus } from '../status-server.ts'
import type { Ambassador } from './ambassador.ts'
import type { Listener } from './listener.ts'
import type { Backend } from './pool.ts'
import { AmbassadorError, type ListenAddress } from './settings.ts'

/** @throws AmbassadorError `MUSTER_AMBASSADOR_LISTEN` */
export function serveAmbassadorStatus(listenAddress: ListenAddress, { listeners }: Ambassador): Promise<StatusServer> {
  return serveStatus(listenAddress, {
    status: () => indentedJson({ services: listeners.map(statusOf) }),
    health() {
      // A stale list still counts as healthy. An empty list does not.
      const isHealthy = listeners.every((listener) => listedBackends(listener).length > 0)
      return { isHealthy, json: indentedJson({ health: String(isHealthy) }) }
    },
    metricsPrefix: 'muster_ambassador_',
    metrics: () =>
      METRICS.map(([name, help, of]) => [
        name,
        help,
        listeners.map((one) => [{ service: one.settings.service }, of(one)]),
      ]),
  }).catch((error: Error) => {
    throw new AmbassadorError('MUSTER_AMBASSADOR_LISTEN', `cannot serve the status: ${error.message}`, error)
  })
}

function listedBackends(listener: Listener): readonly Backend[] {
  return [...listener.pool.backends].filter(({ isListed }) => isListed)
}

/**
 * Describes a listener for `/status`. `known` is true once the store has been read. For each instance, `taken` counts the accepted
 * connections, and `restsMs` is the remaining backoff.
 */
function statusOf(listener: Listener): object {
  const { instanceList, settings, counts, connections, waitingConnections, address } = listener
  const nowMs = performance.now()
  return {
    service: settings.service,
    listen: formatAddress({ host: address.address, port: address.port }),
    known: instanceList !== undefined,
    stale: instanceList?.stale ?? false,
    index: instanceList?.index ?? 0,
    connections,
    waiting: waitingConnections,
    ...counts,
    instances: [...listener.pool.backends].map((backend) => ({
      id: backend.id,
      address: backend.address,
      listed: backend.isListed,
      connections: backend.activeConnections,
      taken: backend.acceptedCount,
      failed: backend.failureCount,
      restsMs: Math.max(0, Math.round(backend.backoffUntilMs - nowMs)),
    })),
  }
}

type ListenerMetric = readonly [name: string, help: string, of: (listener: Listener) => number]

const METRICS: readonly ListenerMetric[] = [
  ['instances', 'Instances to which new connections may go.', (listener) => listedBackends(listener).length],
  ['stale', '1 when no server of the store answers.', ({ instanceList }) => Number(instanceList?.stale ?? true)],
  ['connections', 'Connections that are open.', ({ connections }) => connections],
  ['waiting_connections', 'Connections that wait for an instance.', ({ waitingConnections }) => waitingConnections],
  ['accepted_total', 'Connections.', ({ counts }) => counts.accepted],
  ['refused_total', 'Connections closed at once: there were too many.', ({ counts }) => counts.refused],
  ['abandoned_total', 'Connections reset because no instance accepted them.', ({ counts }) => counts.abandoned],
  ['retried_total', 'Attempts that went to another instance.', ({ counts }) => counts.retried],
  ['cut_total', 'Connections cut at the end of a drain.', ({ counts }) => counts.cut],
  ['up_bytes_total', 'Bytes from clients, of closed connections.', ({ counts }) => counts.bytesUp],
  ['down_bytes_total', 'Bytes to clients, of closed connections.', ({ counts }) => counts.bytesDown],
]
