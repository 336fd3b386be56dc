/** The ambassador's `/status`, `/health` and `/metrics` pages, served by `../status-server.ts`. */

import { formatAddress } from '../../catalog/names.ts'
import type { StatusMetric, StatusServer } from '../status-server.ts'
import { indentedJson, serveStatus } from '../status-server.ts'
import type { Ambassador } from './ambassador.ts'
import type { Balancer } from './balancer.ts'
import type { Listener } from './listener.ts'
import { ALL_SERVICES, AmbassadorError, type ListenAddress } from './settings.ts'

/** @throws AmbassadorError `MUSTER_AMBASSADOR_LISTEN` */
export function serveAmbassadorStatus(
  listenAddress: ListenAddress,
  { listeners, services }: Ambassador,
): Promise<StatusServer> {
  const hasListener = ({ service }: Balancer): boolean => listeners.some((one) => serviceOf(one) === service)
  return serveStatus(listenAddress, {
    status() {
      const { balancers } = services
      const withListeners = listeners.map((listener) => {
        const balancer = balancers.find(({ service }) => service === serviceOf(listener))
        return { ...listenerStatus(listener), ...(balancer && balancerStatus(balancer)) }
      })
      const onDemand = balancers.filter((balancer) => !hasListener(balancer)).map(balancerStatus)
      return indentedJson({ services: [...withListeners, ...onDemand] })
    },
    health() {
      // A stale list still counts as healthy. An empty list does not.
      const isHealthy = services.balancers.filter(hasListener).every(({ pool }) => pool.listed.length > 0)
      return { isHealthy, json: indentedJson({ health: String(isHealthy) }) }
    },
    metricsPrefix: 'muster_ambassador_',
    metrics: () => [
      ...measure(LISTENER_METRICS, listeners, serviceOf),
      ...measure(BALANCER_METRICS, services.balancers, ({ service }) => service),
    ],
  }).catch((error: Error) => {
    throw new AmbassadorError('MUSTER_AMBASSADOR_LISTEN', `cannot serve the status: ${error.message}`, error)
  })
}

function serviceOf({ settings }: Listener): string {
  return settings.service ?? ALL_SERVICES
}

function listenerStatus(listener: Listener): object {
  const { address, connections, counts } = listener
  const listen = formatAddress({ host: address.address, port: address.port })
  return { service: serviceOf(listener), listen, connections, ...counts }
}

/** `known` is true once the store has been read. For each instance, `taken` counts the accepted calls, and `restsMs` is the remaining backoff. */
function balancerStatus({ service, instanceList, waitingCalls, counts, pool }: Balancer): object {
  const nowMs = performance.now()
  return {
    service,
    known: instanceList !== undefined,
    stale: instanceList?.stale ?? false,
    index: instanceList?.index ?? 0,
    waiting: waitingCalls,
    ...counts,
    instances: [...pool.backends].map((backend) => ({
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

type Metric<Source> = readonly [name: string, help: string, of: (source: Source) => number]

function measure<Source>(
  metrics: readonly Metric<Source>[],
  sources: readonly Source[],
  labelOf: (source: Source) => string,
): readonly StatusMetric[] {
  return metrics.map(([name, help, of]) => [name, help, sources.map((one) => [{ service: labelOf(one) }, of(one)])])
}

const LISTENER_METRICS: readonly Metric<Listener>[] = [
  ['connections', 'Connections that are open.', ({ connections }) => connections],
  ['accepted_total', 'Connections.', ({ counts }) => counts.accepted],
  ['refused_total', 'Connections closed at once: there were too many.', ({ counts }) => counts.refused],
]

const BALANCER_METRICS: readonly Metric<Balancer>[] = [
  ['instances', 'Instances to which new calls may go.', ({ pool }) => pool.listed.length],
  ['stale', '1 when no server of the store answers.', ({ instanceList }) => Number(instanceList?.stale ?? true)],
  ['waiting_connections', 'Calls that wait for an instance.', ({ waitingCalls }) => waitingCalls],
  ['calls_total', 'Calls: connections, or with --http requests.', ({ counts }) => counts.calls],
  ['abandoned_total', 'Calls that no instance accepted.', ({ counts }) => counts.abandoned],
  ['failed_total', 'Requests that failed at an instance, and were not repeated.', ({ counts }) => counts.failed],
  ['retried_total', 'Attempts that went to another instance.', ({ counts }) => counts.retried],
  ['cut_total', 'Calls cut at the end of a drain.', ({ counts }) => counts.cut],
  ['up_bytes_total', 'Bytes from clients, of closed TCP connections.', ({ counts }) => counts.bytesUp],
  ['down_bytes_total', 'Bytes to clients, of closed TCP connections.', ({ counts }) => counts.bytesDown],
]
