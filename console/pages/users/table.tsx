/** A table of users, roles or tokens, with buttons to add, edit and delete, and a filter for long lists. */
import { useSignal } from '@preact/signals'
import type { ComponentChildren } from 'preact'
import { isReadOnly } from '../../state.ts'

/** The maximum number of rows rendered. The filter finds the others. */
const ROWS_MAX = 100
/** The filter is shown only from this many rows on. */
const FILTER_ROWS_MIN = 12

export interface TableProps<Item> {
  readonly title: string
  /** The singular name of an item, such as `user`. */
  readonly itemName: string
  readonly columns: readonly string[]
  readonly items: readonly Item[]
  readonly nameOf: (item: Item) => string
  /** Renders the cells of one item. */
  readonly renderCells: (item: Item) => ComponentChildren
  readonly emptyText: string
  /** If a handler is omitted, its button is not shown. */
  readonly onAdd?: () => void
  readonly onEdit?: (item: Item) => void
  readonly onDelete: (item: Item) => void
  readonly deleteLabel?: string
  /** Whether an item cannot be deleted, or cannot be changed at all, because it is required or built in. */
  readonly editRestrictionOf: (item: Item) => 'none' | 'undeletable' | 'readOnly'
}

export function Table<Item>(props: TableProps<Item>) {
  const {
    title,
    itemName,
    columns,
    items,
    nameOf,
    renderCells,
    emptyText,
    onAdd,
    onEdit,
    onDelete,
    editRestrictionOf,
  } = props
  const filterText = useSignal('')
  const found = items.filter((item) => nameOf(item).toLowerCase().includes(filterText.value.toLowerCase()))
  const shown = found.slice(0, ROWS_MAX)
  return (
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
            onInput={({ currentTarget }) => {
              filterText.value = currentTarget.value
            }}
          />
        )}
        {!isReadOnly.value && onAdd !== undefined && (
          <button type="button" onClick={onAdd}>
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
                    {editRestrictionOf(item) !== 'readOnly' && onEdit !== undefined && (
                      <RowButton
                        label="Edit"
                        subject={`the ${itemName} ${nameOf(item)}`}
                        onClick={() => onEdit(item)}
                      />
                    )}
                    {editRestrictionOf(item) === 'none' && (
                      <RowButton
                        label={props.deleteLabel ?? 'Delete'}
                        subject={`the ${itemName} ${nameOf(item)}`}
                        onClick={() => onDelete(item)}
                      />
                    )}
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
  )
}

/** @param subject Appended to the label for screen readers, whose users lack the context of the row. */
function RowButton({
  label,
  subject,
  onClick,
}: {
  readonly label: string
  readonly subject: string
  readonly onClick: () => void
}) {
  return (
    <button type="button" class="plain" aria-label={`${label} ${subject}`} onClick={onClick}>
      {label}
    </button>
  )
}
