/**
 * Shows the clients that send the most requests to the member that serves this page, and those whose requests it refused. The data requires
 * the root or monitor role, so it is fetched only when the section is opened.
 */
import { useSignal } from '@preact/signals'
import { useEffect } from 'preact/hooks'
import type { ClientsJson } from '../../../src/api.ts'
import { fetchJson } from '../../api/http.ts'
import { pollWhileVisible } from '../../api/polling.ts'
import { formatInteger, formatNumber, UNKNOWN_TEXT } from '../../format.ts'
import { Notice } from '../../parts/notice.tsx'
import { cluster, loginVersion } from '../../state.ts'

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
  const result = useSignal<ClientsJson | Error | undefined>(undefined)
  const currentCluster = cluster.value
  useEffect(() => {
    const abortController = new AbortController()
    void pollWhileVisible(abortController.signal, async () => {
      try {
        result.value = await fetchJson<ClientsJson>(currentCluster, 'muster/v1/clients', {
          signal: abortController.signal,
        })
      } catch (error) {
        if (!abortController.signal.aborted) result.value = error as Error
        // Stop polling, because each further request would prompt for a login again.
        abortController.abort()
      }
    })
    return () => abortController.abort()
  }, [currentCluster, loginVersion.value])
  if (result.value === undefined) return <p class="quiet">Loading…</p>
  if (result.value instanceof Error) return <Notice kind="bad">{result.value.message}</Notice>
  const { seconds, refused, busiest } = result.value
  const rows = new Map([...refused, ...busiest].map((client) => [client.address, client]))
  return (
    <section class="card members" aria-label="Clients">
      <table>
        <thead>
          <tr>
            <th class="who-is">Address</th>
            {['User', 'Requests/s', 'Refused', 'Limit'].map((title) => (
              <th key={title} class="number">
                {title}
              </th>
            ))}
          </tr>
        </thead>
        <tbody>
          {[...rows.values()].map((client) => (
            <tr key={client.address}>
              <th scope="row" class="who-is">
                {client.address}
              </th>
              <td class="number" data-title="User">
                {client.user ?? UNKNOWN_TEXT}
              </td>
              <td class="number" data-title="Requests/s">
                {formatNumber(client.requests / seconds)}
              </td>
              <td class="number" data-title="Refused">
                {formatInteger(client.refused)}
              </td>
              <td class="number" data-title="Limit">
                {client.limit ?? UNKNOWN_TEXT}
              </td>
            </tr>
          ))}
        </tbody>
      </table>
    </section>
  )
}
