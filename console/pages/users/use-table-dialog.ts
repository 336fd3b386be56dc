/**
 * A hook that tracks which dialog of a table is open: create, edit or delete.
 */
import { useSignal } from '@preact/signals'

export type TableDialog<T> = { readonly kind: 'new' } | { readonly kind: 'change' | 'delete'; readonly item: T }

/** @param onChange Called when a dialog closes, because it may have changed something. */
export function useTableDialog<T>(onChange: () => void) {
  const dialog = useSignal<TableDialog<T> | undefined>(undefined)
  const open = (next: TableDialog<T>): void => {
    dialog.value = next
  }
  const close = (): void => {
    dialog.value = undefined
    onChange()
  }
  return { dialog: dialog.value, open, close }
}
