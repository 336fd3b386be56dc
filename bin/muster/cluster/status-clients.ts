/** The table of clients below that of `muster status`. */
import { columns } from '../cli/output.ts'
import type { ClusterReport } from './status-report.ts'

const HEADS = ['MEMBER', 'CLIENT', 'USER', 'REQUESTS/S', 'REFUSED', 'LIMIT']

/** Refused clients are always listed. Empty where there is nothing to say. */
export function renderClients({ members }: ClusterReport, withBusiest: boolean): string {
  const rows = members.flatMap(({ name, clients }) => {
    const { seconds = 1, refused = [], busiest = [] } = clients ?? {}
    const shown = new Map([...refused, ...(withBusiest ? busiest : [])].map((client) => [client.address, client]))
    return Array.from(shown.values(), ({ address, user = '-', requests, refused, limit = '-' }) => {
      return [name, address, user, (requests / seconds).toFixed(1), `${refused}`, limit]
    })
  })
  if (rows.length > 0) return `\n${columns([HEADS, ...rows])}`
  return withBusiest ? '\nNo member lists its clients: log in as root. etcd does not count them.\n' : ''
}
