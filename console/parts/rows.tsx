/**
 * A long list of rows of equal height, of which only those in sight are in the page: 100,000 are as smooth as 100.
 */
import { signal, useSignal } from '@preact/signals'
import type { ComponentChildren } from 'preact'
import { useLayoutEffect, useRef } from 'preact/hooks'

/** Rows beyond both edges, so that a quick turn of the wheel shows no gap. */
const SPARE = 12

const PHONE = matchMedia('(max-width: 640px)')
const isPhone = signal(PHONE.matches)
PHONE.addEventListener('change', () => {
  isPhone.value = PHONE.matches
})

/** Pixels of a row with several columns. On a phone it has two lines. */
export function wideRowHeight(): number {
  return isPhone.value ? 50 : 34
}

export interface RowsProps {
  readonly count: number
  /** Pixels. */
  readonly height: number
  /** What the list is called, for screen readers. */
  readonly label: string
  /** An `<li>`. */
  readonly row: (at: number) => ComponentChildren
  /** A row to bring into sight. */
  readonly shown?: number | undefined
  /** For a list that is more than that: a tree, say, whose rows are its items. */
  readonly role?: 'tree' | 'listbox' | undefined
  /** Given: the list itself has the focus and takes the keys. */
  readonly onKeyDown?: ((event: KeyboardEvent) => void) | undefined
  /** The id of the row that the keys are about. */
  readonly activeId?: string | undefined
}

export function Rows({ count, height, label, row, shown, role, onKeyDown, activeId }: RowsProps) {
  const box = useRef<HTMLDivElement>(null)
  const first = useSignal(0)
  const fits = useSignal(40)
  const measure = (): void => {
    const element = box.current
    if (element === null) return
    first.value = Math.max(0, Math.floor(element.scrollTop / height) - SPARE)
    fits.value = Math.ceil(element.clientHeight / height) + 2 * SPARE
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
    if (shown === undefined || element === null) return
    const top = shown * height
    if (top < element.scrollTop) element.scrollTop = top
    else if (top + height > element.scrollTop + element.clientHeight)
      element.scrollTop = top + height - element.clientHeight
  }, [shown, height])
  const from = Math.min(first.value, Math.max(0, count - 1))
  const to = Math.min(count, from + fits.value)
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
