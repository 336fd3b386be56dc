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
export function wideRowHeight(): number {
  return isPhone.value ? 50 : 34
}

export interface VirtualListProps {
  readonly count: number
  /** The row height in pixels. */
  readonly height: number
  /** The name of the list for screen readers. */
  readonly label: string
  /** Renders the row at an index as an `<li>`. */
  readonly row: (at: number) => ComponentChildren
  /** The index of a row to scroll into view. */
  readonly scrollToRow?: number | undefined
  /** The ARIA role, for a list that acts as a tree or a listbox. */
  readonly role?: 'tree' | 'listbox' | undefined
  /** If given, the list itself is focusable and handles key presses. */
  readonly onKeyDown?: ((event: KeyboardEvent) => void) | undefined
  /** The element id of the row with the keyboard focus. */
  readonly activeId?: string | undefined
}

export function VirtualList({ count, height, label, row, scrollToRow, role, onKeyDown, activeId }: VirtualListProps) {
  const box = useRef<HTMLDivElement>(null)
  const first = useSignal(0)
  const renderedCount = useSignal(40)
  const measure = (): void => {
    const element = box.current
    if (element === null) return
    first.value = Math.max(0, Math.floor(element.scrollTop / height) - OVERSCAN_ROWS)
    renderedCount.value = Math.ceil(element.clientHeight / height) + 2 * OVERSCAN_ROWS
  }
  useLayoutEffect(() => {
    const element = box.current
    if (element === null) return
    const observer = new ResizeObserver(measure)
    observer.observe(element)
    return () => observer.disconnect()
  }, [])
  useLayoutEffect(() => {
    const element = box.current
    if (scrollToRow === undefined || element === null) return
    const top = scrollToRow * height
    if (top < element.scrollTop) element.scrollTop = top
    else if (top + height > element.scrollTop + element.clientHeight)
      element.scrollTop = top + height - element.clientHeight
  }, [scrollToRow, height])
  const from = Math.min(first.value, Math.max(0, count - 1))
  const to = Math.min(count, from + renderedCount.value)
  const visible = Array.from({ length: Math.max(0, to - from) }, (_, n) => from + n)
  return (
    <div class="rows" ref={box} onScroll={measure}>
      <ul
        aria-label={label}
        style={{ height: `${count * height}px`, paddingTop: `${from * height}px`, '--row-height': `${height}px` }}
        {...(role === undefined ? {} : { role })}
        {...(onKeyDown === undefined ? {} : { tabIndex: 0, onKeyDown, 'aria-activedescendant': activeId })}
      >
        {visible.map(row)}
      </ul>
    </div>
  )
}
