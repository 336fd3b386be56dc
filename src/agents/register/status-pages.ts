/**
 * The registration agent's `/status` and `/metrics` pages, served by `../status-server.ts`.
 *
 * In the metrics, "away" means that the store is unreachable, and "agreed" that the store matched the registration.
 */

import { RegisterError } from '../../catalog/errors.ts'
import { parseAddress } from '../../catalog/names.ts'
import type { StatusMetric, StatusServer } from '../status-server.ts'
import { serveStatus } from '../status-server.ts'
import type { Agent } from './agent.ts'

const STATUSES = ['passing', 'warning', 'critical', 'draining']

/**
 * @param address `host:port`, or `:port` for loopback.
 * @throws RegisterError `MUSTER_REGISTER_BAD_SETTINGS`, or the error from listening.
 */
export async function serveAgentStatus(address: string, agent: Agent): Promise<StatusServer> {
  const port = /^:?(\d+)$/.exec(address)?.[1]
  const listenAddress = port === undefined ? parseAddress(address) : { host: '127.0.0.1', port: Number(port) }
  if (listenAddress === undefined)
    throw new RegisterError('MUSTER_REGISTER_BAD_SETTINGS', `"${address}" is not a valid address for metrics`)
  return serveStatus(listenAddress, {
    status: () => JSON.stringify({ instances: agent.status }),
    metricsPrefix: 'muster_agent_',
    metrics: () => metricsOf(agent),
  })
}

function metricsOf({ status: all }: Agent): readonly StatusMetric[] {
  const byStatus = STATUSES.map((status) => [{ status }, all.filter((each) => each.status === status).length] as const)
  const count = (...states: string[]): number => all.filter(({ store }) => states.includes(store)).length
  const secondsSinceInSync = Math.max(0, ...all.map((each) => each.agreedSecondsAgo ?? 0))
  return [
    ['instances', 'Instances that this agent registers, by status.', byStatus],
    ['away_instances', 'Instances whose last request to the store failed.', count('away', 'refused')],
    ['yielded_instances', 'Instances that were replaced by a later registration with the same id.', count('yielded')],
    ['agreed_seconds', 'Longest time since an instance was last confirmed in the store.', secondsSinceInSync],
  ]
}
