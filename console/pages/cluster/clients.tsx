/** The busiest and the refused clients of the member that serves this page. Only root may see them, so they are asked for on demand. */
import { useSignal } from '@preact/signals'
import { useEffect } from 'preact/hooks'
import type { ClientsJson } from '../../../src/api.ts'
import { askJson } from '../../api/http.ts'
import { whileLookedAt } from '../../api/polling.ts'
import { number, UNKNOWN, whole } from '../../format.ts'
import { Notice } from '../../parts/notice.tsx'
import { cluster, logins } from '../../state.ts'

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
  const seen = useSignal<ClientsJson | Error | undefined>(undefined)
  const of = cluster.value
  useEffect(() => {
    const end = new AbortController()
    void whileLookedAt(end.signal, async () => {
      try {
        seen.value = await askJson<ClientsJson>(of, 'muster/v1/clients', { signal: end.signal })
      } catch (error) {
        if (!end.signal.aborted) seen.value = error as Error
        // Asking on would offer a login again and again.
        end.abort()
      }
    })
    return () => end.abort()
  }, [of, logins.value])
  if (seen.value === undefined) return <p class="quiet">Loading…</p>
  if (seen.value instanceof Error) return <Notice kind="bad">{seen.value.message}</Notice>
  const { seconds, refused, busiest } = seen.value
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
                {client.user ?? UNKNOWN}
              </td>
              <td class="number" data-title="Requests/s">
                {number(client.requests / seconds)}
              </td>
              <td class="number" data-title="Refused">
                {whole(client.refused)}
              </td>
              <td class="number" data-title="Limit">
                {client.limit ?? UNKNOWN}
              </td>
            </tr>
          ))}
        </tbody>
      </table>
    </section>
  )
}
