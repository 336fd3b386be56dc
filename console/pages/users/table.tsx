/** A table of users or roles, with a button for one more, buttons that change each, and a filter where there are many. */
import { useSignal } from '@preact/signals'
import type { ComponentChildren } from 'preact'
import { isReadOnly } from '../../state.ts'

/** Rows that are in the page at a time; the filter finds the others. */
const ROWS_MAX = 100
/** With fewer than this, eyes are faster than a filter. */
const FILTERED_FROM = 12

export interface TableProps<Item> {
  readonly title: string
  /** One of them: `user`. */
  readonly noun: string
  readonly columns: readonly string[]
  readonly items: readonly Item[]
  readonly nameOf: (item: Item) => string
  /** The cells of one. */
  readonly row: (item: Item) => ComponentChildren
  readonly empty: string
  /** Missing: there is no such button. */
  readonly onAdd?: () => void
  readonly onChange?: (item: Item) => void
  readonly onDelete: (item: Item) => void
  readonly deleteWord?: string
  /** What cannot be done to one: it is built in, or needed. */
  readonly isFixed: (item: Item) => 'no' | 'stays' | 'wholly'
}

export function Table<Item>(props: TableProps<Item>) {
  const { title, noun, columns, items, nameOf, row, empty, onAdd, onChange, onDelete, isFixed } = props
  const wanted = useSignal('')
  const found = items.filter((item) => nameOf(item).toLowerCase().includes(wanted.value.toLowerCase()))
  const shown = found.slice(0, ROWS_MAX)
  return (
    <section class="card" aria-label={title}>
      <div class="head">
        <h2>
          {title} <span class="quiet">{items.length}</span>
        </h2>
        {items.length >= FILTERED_FROM && (
          <input
            type="search"
            aria-label={`Filter ${title.toLowerCase()} by name`}
            placeholder="Filter"
            onInput={({ currentTarget }) => {
              wanted.value = currentTarget.value
            }}
          />
        )}
        {!isReadOnly.value && onAdd !== undefined && (
          <button type="button" onClick={onAdd}>
            New {noun}
          </button>
        )}
      </div>
      {items.length === 0 ? (
        <p class="quiet">{empty}</p>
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
                {row(item)}
                {!isReadOnly.value && (
                  <td class="acts">
                    {isFixed(item) !== 'wholly' && onChange !== undefined && (
                      <Act word="Edit" about={`the ${noun} ${nameOf(item)}`} run={() => onChange(item)} />
                    )}
                    {isFixed(item) === 'no' && (
                      <Act
                        word={props.deleteWord ?? 'Delete'}
                        about={`the ${noun} ${nameOf(item)}`}
                        run={() => onDelete(item)}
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

/** @param about What screen readers hear behind the word, for the row is not in their sight. */
function Act({ word, about, run }: { readonly word: string; readonly about: string; readonly run: () => void }) {
  return (
    <button type="button" class="plain" aria-label={`${word} ${about}`} onClick={run}>
      {word}
    </button>
  )
}
