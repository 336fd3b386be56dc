/**
 * Shows the clients that send the most requests to the member that serves this page, and those whose requests it refused. The data requires
 * the root or monitor role, so it is fetched only when the section is opened.
 */
import { useSignal } from '@preact/signals'
import type { ClientsJson } from '../../../src/api.ts'
import { fetchJson } from '../../api/http.ts'
import { formatInteger, formatNumber, UNKNOWN_TEXT } from '../../format.ts'
import { Notice } from '../../parts/notice.tsx'
import { usePoll } from '../../parts/use-poll.ts'
import { CardTable } from './card-table.tsx'

export function Clients() {
  const isOpen = useSignal(false)
  return (
    <details
      class="clients"
      onToggle={({ currentTarget }) => {
        isOpen.value = currentTarget.open
      }}
    >
      <summary>Busiest and refused clients of this member</summary>
      {isOpen.value && <ClientTable />}
    </details>
  )
}

function ClientTable() {
  const { value, problem } = usePoll((cluster, signal) =>
    fetchJson<ClientsJson>(cluster, 'muster/v1/clients', { signal }),
  )
  if (problem !== undefined) return <Notice kind="bad">{problem}</Notice>
  if (value === undefined) return <p class="quiet">Loading…</p>
  const { seconds, refused, busiest } = value
  const rows = new Map([...refused, ...busiest].map((client) => [client.address, { ...client, id: client.address }]))
  return (
    <CardTable
      label="Clients"
      rows={[...rows.values()]}
      columns={[
        { title: 'Address', kind: 'who-is', cell: ({ address }) => address },
        { title: 'User', cell: ({ user }) => user ?? UNKNOWN_TEXT },
        { title: 'Requests/s', cell: ({ requests }) => formatNumber(requests / seconds) },
        { title: 'Refused', cell: (client) => formatInteger(client.refused) },
        { title: 'Limit', cell: ({ limit }) => limit ?? UNKNOWN_TEXT },
      ]}
    />
  )
}
