/** A table of users, roles or tokens, with buttons to add, edit and delete, and a filter for long lists. */

import { useSignal } from '@preact/signals'
import type { ComponentChildren, ComponentType } from 'preact'
import { boundTo, setting } from '../../parts/hooks.ts'
import { isReadOnly } from '../../state.ts'
import type { AuthState } from './auth-api.ts'

/** The maximum number of rows rendered. The filter finds the others. */
const ROWS_MAX = 100
/** The filter is shown only from this many rows on. */
const FILTER_ROWS_MIN = 12

export interface SectionProps {
  readonly auth: AuthState
  /** Called after a change, so that the page reloads its data. */
  readonly onChange: () => void
}

export interface SectionDialogProps {
  readonly auth: AuthState
  readonly onClose: () => void
}

export interface TableProps<Item> extends SectionProps {
  readonly title: string
  /** The singular name of an item, such as `user`. */
  readonly itemName: string
  readonly columns: readonly string[]
  readonly items: readonly Item[]
  readonly nameOf: (item: Item) => string
  /** Renders the cells of one item. */
  readonly renderCells: (item: Item) => ComponentChildren
  readonly emptyText: string
  /** Without a dialog, its button is not shown. */
  readonly AddDialog?: ComponentType<SectionDialogProps>
  readonly EditDialog?: ComponentType<SectionDialogProps & { readonly item: Item }>
  readonly DeleteDialog: ComponentType<SectionDialogProps & { readonly item: Item }>
  readonly deleteLabel?: string
  /** Whether an item cannot be deleted, or cannot be changed at all, because it is required or built in. */
  readonly editRestrictionOf: (item: Item) => 'none' | 'undeletable' | 'readOnly'
}

export function Table<Item>(props: TableProps<Item>) {
  const { title, itemName, columns, items, nameOf, renderCells, emptyText, editRestrictionOf } = props
  const { auth, onChange, AddDialog, EditDialog, DeleteDialog } = props
  const dialog = useSignal<{ readonly kind: 'add' } | { readonly kind: 'edit' | 'delete'; readonly item: Item }>()
  const onClose = (): void => {
    dialog.value = undefined
    onChange()
  }
  const open = dialog.value
  /** Screen readers need the subject in the label, because their users lack the context of the row. */
  const button = (kind: 'edit' | 'delete', label: string, item: Item) => (
    <button
      type="button"
      class="plain"
      aria-label={`${label} the ${itemName} ${nameOf(item)}`}
      onClick={setting(dialog, { kind, item })}
    >
      {label}
    </button>
  )
  const filterText = useSignal('')
  const found = items.filter((item) => nameOf(item).toLowerCase().includes(filterText.value.toLowerCase()))
  const shown = found.slice(0, ROWS_MAX)
  return (
    <>
      <section class="card" aria-label={title}>
        <div class="head">
          <h2>
            {title} <span class="quiet">{items.length}</span>
          </h2>
          {(items.length >= FILTER_ROWS_MIN || filterText.value !== '') && (
            <input
              type="search"
              aria-label={`Filter ${title.toLowerCase()} by name`}
              placeholder="Filter"
              {...boundTo(filterText)}
            />
          )}
          {!isReadOnly.value && AddDialog && (
            <button type="button" onClick={setting(dialog, { kind: 'add' })}>
              New {itemName}
            </button>
          )}
        </div>
        {items.length === 0 ? (
          <p class="quiet">{emptyText}</p>
        ) : (
          <table class="list">
            <thead>
              <tr>
                {columns.map((column) => (
                  <th key={column} scope="col">
                    {column}
                  </th>
                ))}
                {!isReadOnly.value && <th aria-label="Actions" />}
              </tr>
            </thead>
            <tbody>
              {shown.map((item) => (
                <tr key={nameOf(item)}>
                  {renderCells(item)}
                  {!isReadOnly.value && (
                    <td class="acts">
                      {editRestrictionOf(item) !== 'readOnly' && EditDialog && button('edit', 'Edit', item)}
                      {editRestrictionOf(item) === 'none' && button('delete', props.deleteLabel ?? 'Delete', item)}
                    </td>
                  )}
                </tr>
              ))}
            </tbody>
          </table>
        )}
        {found.length > shown.length && (
          <p class="quiet">
            {shown.length} of {found.length} are shown. Filter to find the others.
          </p>
        )}
        {found.length === 0 && items.length > 0 && <p class="quiet">No name matches.</p>}
      </section>
      {open?.kind === 'add' && AddDialog && <AddDialog auth={auth} onClose={onClose} />}
      {open?.kind === 'edit' && EditDialog && <EditDialog auth={auth} item={open.item} onClose={onClose} />}
      {open?.kind === 'delete' && <DeleteDialog auth={auth} item={open.item} onClose={onClose} />}
    </>
  )
}
