/** A table of keys and their values. Each name links to the Keys page. */
import type { ComponentChildren } from 'preact'
import { segmentsOf } from '../pages/keys/paths.ts'
import { hrefOf } from '../state.ts'

interface KeyRow {
  readonly key: string
  readonly name: string
  readonly hasTtl?: boolean
  readonly value: ComponentChildren
}

export function KeyTable({ label, rows }: { readonly label: string; readonly rows: readonly KeyRow[] }) {
  return (
    <table class="children" aria-label={label}>
      <thead>
        <tr>
          <th scope="col">Key</th>
          <th scope="col">Value</th>
        </tr>
      </thead>
      <tbody>
        {rows.map(({ key, name, hasTtl, value }) => (
          <tr key={key}>
            <th scope="row">
              <div class="clipped">
                <a href={hrefOf('keys', segmentsOf(key))}>
                  <bdi>{name.split(/(?<=\/)/).map((part, at) => [at > 0 && <wbr key={at} />, part])}</bdi>
                </a>{' '}
                {hasTtl && <span class="tag">TTL</span>}
              </div>
            </th>
            <td>{value}</td>
          </tr>
        ))}
      </tbody>
    </table>
  )
}
