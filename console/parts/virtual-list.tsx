/**
 * A virtualized list of rows of equal height. Only the visible rows are in the DOM, so 100,000 rows scroll as smoothly as 100.
 */
import { signal, useSignal } from '@preact/signals'
import type { ComponentChildren } from 'preact'
import { useLayoutEffect, useRef } from 'preact/hooks'

/** Extra rows rendered beyond both edges, so that fast scrolling shows no gap. */
const OVERSCAN_ROWS = 12

const PHONE = matchMedia('(max-width: 640px)')
const isPhone = signal(PHONE.matches)
PHONE.addEventListener('change', () => {
  isPhone.value = PHONE.matches
})

/** The height in pixels of a row with several columns. On a phone it has two lines. */
export function multiColumnRowHeight(): number {
  return isPhone.value ? 50 : 34
}

export interface VirtualListProps {
  readonly count: number
  /** The row height in pixels. */
  readonly rowHeight: number
  /** The name of the list for screen readers. */
  readonly label: string
  /** Renders the row at an index as an `<li>`. */
  readonly renderRow: (at: number) => ComponentChildren
  /** The index of a row to scroll into view. */
  readonly scrollToRow?: number | undefined
  /** The ARIA role, for a list that acts as a tree or a listbox. */
  readonly role?: 'tree' | 'listbox' | undefined
  /** If given, the list itself is focusable and handles key presses. */
  readonly onKeyDown?: ((event: KeyboardEvent) => void) | undefined
  /** The element id of the row with the keyboard focus. */
  readonly activeId?: string | undefined
}

export function VirtualList({
  count,
  rowHeight,
  label,
  renderRow,
  scrollToRow,
  role,
  onKeyDown,
  activeId,
}: VirtualListProps) {
  const container = useRef<HTMLDivElement>(null)
  const firstRow = useSignal(0)
  const renderedCount = useSignal(40)
  const measure = (): void => {
    const element = container.current
    if (element === null) return
    firstRow.value = Math.max(0, Math.floor(element.scrollTop / rowHeight) - OVERSCAN_ROWS)
    renderedCount.value = Math.ceil(element.clientHeight / rowHeight) + 2 * OVERSCAN_ROWS
  }
  useLayoutEffect(() => {
    const element = container.current
    if (element === null) return
    const observer = new ResizeObserver(measure)
    observer.observe(element)
    return () => observer.disconnect()
  }, [])
  useLayoutEffect(() => {
    const element = container.current
    if (scrollToRow === undefined || element === null) return
    const top = scrollToRow * rowHeight
    if (top < element.scrollTop) element.scrollTop = top
    else if (top + rowHeight > element.scrollTop + element.clientHeight)
      element.scrollTop = top + rowHeight - element.clientHeight
  }, [scrollToRow, rowHeight])
  const from = Math.min(firstRow.value, Math.max(0, count - 1))
  const to = Math.min(count, from + renderedCount.value)
  const visible = Array.from({ length: Math.max(0, to - from) }, (_, n) => from + n)
  return (
    <div class="rows" ref={container} onScroll={measure}>
      <ul
        aria-label={label}
        style={{
          height: `${count * rowHeight}px`,
          paddingTop: `${from * rowHeight}px`,
          '--row-height': `${rowHeight}px`,
        }}
        {...(role === undefined ? {} : { role })}
        {...(onKeyDown === undefined ? {} : { tabIndex: 0, onKeyDown, 'aria-activedescendant': activeId })}
      >
        {visible.map(renderRow)}
      </ul>
    </div>
  )
}
