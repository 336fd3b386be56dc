/** The keys of the open directory with their values, as a table, a page at a time. */
import { useSignal } from '@preact/signals'
import { whole } from '../../format.ts'
import { hrefOf } from '../../state.ts'
import type { Entry } from './levels.ts'
import { namesOf } from './paths.ts'
import type { KeysSession } from './session.ts'

/** Rows of one page of the table. */
const ROWS_MAX = 100

export function Directory({ session }: { readonly session: KeysSession }) {
  const wanted = useSignal(0)
  // Rendered again with the tree: both change by the same events.
  session.rows.value
  const children = session.children ?? []
  if (children.length === 0) return <p class="quiet">This directory is empty.</p>
  const last = Math.ceil(children.length / ROWS_MAX) - 1
  const page = Math.min(wanted.value, last)
  const from = page * ROWS_MAX
  const shown = children.slice(from, from + ROWS_MAX)
  const turnTo = (next: number) => () => {
    wanted.value = next
  }
  return (
    <>
      {last > 0 && (
        <div class="bar">
          <button type="button" disabled={page === 0} onClick={turnTo(page - 1)}>
            Previous
          </button>
          <button type="button" disabled={page === last} onClick={turnTo(page + 1)}>
            Next
          </button>
          <span class="quiet" role="status">
            {whole(from + 1)}–{whole(from + shown.length)} of {whole(children.length)}
          </span>
        </div>
      )}
      <table class="children" aria-label="Keys in this directory">
        <thead>
          <tr>
            <th scope="col">Key</th>
            <th scope="col">Value</th>
          </tr>
        </thead>
        <tbody>
          {shown.map((entry) => (
            <Row key={entry.key} entry={entry} />
          ))}
        </tbody>
      </table>
    </>
  )
}

function Row({ entry: { key, name, isDirectory, hasTtl, preview } }: { readonly entry: Entry }) {
  return (
    <tr>
      <th scope="row">
        <div class="clipped">
          <a href={hrefOf('keys', namesOf(key))}>
            <bdi>{name}</bdi>
            {isDirectory && '/'}
          </a>{' '}
          {hasTtl && <span class="tag">TTL</span>}
        </div>
      </th>
      <td>
        {preview === '' ? (
          <span class="quiet">{isDirectory ? 'directory' : 'empty'}</span>
        ) : (
          <code class="clipped">{preview}</code>
        )}
      </td>
    </tr>
  )
}
