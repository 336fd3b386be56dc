/** A paginated table of the selected directory's keys and their values. */
import { useSignal } from '@preact/signals'
import { formatInteger } from '../../format.ts'
import { hrefOf } from '../../state.ts'
import { segmentsOf } from './paths.ts'
import type { KeysSession } from './session.ts'
import type { TreeRow } from './tree-model.ts'

/** Rows of one page of the table. */
const ROWS_MAX = 100

export function DirectoryTable({ session }: { readonly session: KeysSession }) {
  const requestedPage = useSignal(0)
  // Subscribe to the tree's rows, because the same events change the tree and this table.
  session.rows.value
  const children = session.children ?? []
  if (children.length === 0) return <p class="quiet">This directory is empty.</p>
  const lastPage = Math.ceil(children.length / ROWS_MAX) - 1
  const page = Math.min(requestedPage.value, lastPage)
  const from = page * ROWS_MAX
  const shown = children.slice(from, from + ROWS_MAX)
  const goToPage = (next: number) => () => {
    requestedPage.value = next
  }
  return (
    <>
      {lastPage > 0 && (
        <div class="bar">
          <button type="button" disabled={page === 0} onClick={goToPage(page - 1)}>
            Previous
          </button>
          <button type="button" disabled={page === lastPage} onClick={goToPage(page + 1)}>
            Next
          </button>
          <span class="quiet" role="status">
            {formatInteger(from + 1)}–{formatInteger(from + shown.length)} of {formatInteger(children.length)}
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
            <ChildRow key={entry.key} entry={entry} />
          ))}
        </tbody>
      </table>
    </>
  )
}

function ChildRow({ entry: { key, name, isDirectory, hasTtl, preview } }: { readonly entry: TreeRow }) {
  return (
    <tr>
      <th scope="row">
        <div class="clipped">
          <a href={hrefOf('keys', segmentsOf(key))}>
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
