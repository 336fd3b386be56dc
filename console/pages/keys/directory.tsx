/** A paginated table of the selected directory's keys and their values. */

import { useSignal } from '@preact/signals'
import { formatInteger } from '../../format.ts'
import { setting } from '../../parts/hooks.ts'
import { KeyTable } from '../../parts/key-table.tsx'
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
  return (
    <>
      {lastPage > 0 && (
        <div class="bar">
          <button type="button" disabled={page === 0} onClick={setting(requestedPage, page - 1)}>
            Previous
          </button>
          <button type="button" disabled={page === lastPage} onClick={setting(requestedPage, page + 1)}>
            Next
          </button>
          <span class="quiet" role="status">
            {formatInteger(from + 1)}–{formatInteger(from + shown.length)} of {formatInteger(children.length)}
          </span>
        </div>
      )}
      <KeyTable label="Keys in this directory" rows={shown.map(rowOf)} />
    </>
  )
}

function rowOf({ key, name, isDirectory, hasTtl, preview }: TreeRow) {
  const value =
    preview === '' ? (
      <span class="quiet">{isDirectory ? 'directory' : 'empty'}</span>
    ) : (
      <code class="clipped">{preview}</code>
    )
  return { key, name: isDirectory ? `${name}/` : name, hasTtl, value }
}
