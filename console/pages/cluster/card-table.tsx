/** The table of members or clients. On narrow screens each row becomes a card, in which each figure repeats the title of its column. */
import type { ComponentChildren } from 'preact'

export interface Column<Row> {
  readonly title: string
  readonly cell: (row: Row) => ComponentChildren
  /** A tooltip that explains the title. */
  readonly hint?: string
  /** The class of its cells. Without it, the column holds figures. */
  readonly kind?: 'who-is' | 'role' | 'changes'
}

interface CardTableProps<Row> {
  readonly label: string
  readonly columns: readonly Column<Row>[]
  readonly rows: readonly Row[]
  readonly isSilent?: (row: Row) => boolean
}

export function CardTable<Row extends { readonly id: string }>({
  label,
  columns,
  rows,
  isSilent,
}: CardTableProps<Row>) {
  return (
    <section class="card members" aria-label={label}>
      <table>
        <thead>
          <tr>
            {columns.map(({ title, hint, kind = 'number' }) => (
              <th key={title} class={kind} title={hint}>
                <span class={kind === 'changes' ? 'offscreen' : ''}>{title}</span>
              </th>
            ))}
          </tr>
        </thead>
        <tbody>
          {rows.map((row) => (
            <tr key={row.id} class={isSilent?.(row) ? 'silent' : ''}>
              {columns.map(({ title, cell, kind = 'number' }) =>
                kind === 'who-is' ? (
                  <th key={title} scope="row" class={kind}>
                    {cell(row)}
                  </th>
                ) : (
                  <td key={title} class={kind} data-title={title}>
                    {cell(row)}
                  </td>
                ),
              )}
            </tr>
          ))}
        </tbody>
      </table>
    </section>
  )
}
