/** The table of clients that `muster status` prints below the member table. */
import { formatTable } from '../cli/output.ts'
import type { ClusterStatusReport } from './status-report.ts'

const HEADERS = ['MEMBER', 'CLIENT', 'USER', 'REQUESTS/S', 'REFUSED', 'LIMIT']

/** Clients whose requests were refused are always listed. Returns an empty string if there is nothing to show. */
export function renderClients({ members }: ClusterStatusReport, includesBusiest: boolean): string {
  const rows = members.flatMap(({ name, clients }) => {
    const { seconds = 1, refused = [], busiest = [] } = clients ?? {}
    const shown = new Map([...refused, ...(includesBusiest ? busiest : [])].map((client) => [client.address, client]))
    return Array.from(shown.values(), ({ address, user = '-', requests, refused, limit = '-' }) => {
      return [name, address, user, (requests / seconds).toFixed(1), `${refused}`, limit]
    })
  })
  if (rows.length > 0) return `\n${formatTable([HEADERS, ...rows])}`
  return includesBusiest ? '\nNo member lists its clients: log in as root. etcd does not count them.\n' : ''
}
