/** Renders the key tree and handles mouse and keyboard navigation. */

import { useSignal } from '@preact/signals'
import { useId, useLayoutEffect, useMemo, useRef } from 'preact/hooks'
import { parentOf } from '../../../src/document/node.ts'
import { VirtualList } from '../../parts/virtual-list.tsx'
import { hrefOf } from '../../state.ts'
import { isHidden, segmentsOf } from './paths.ts'
import type { KeysSession } from './session.ts'
import type { TreeRow } from './tree-model.ts'

/** In pixels. Must match `keys.css`. */
const ROW_HEIGHT = 30
/** The number of rows that PageUp and PageDown move. */
const PAGE_ROWS = 15
/** Letters typed within this time of each other form one type-ahead search. */
const TYPE_AHEAD_MS = 800

export function Tree({ session }: { readonly session: KeysSession }) {
  const rows = session.rows.value
  const selectedPath = session.selected.value.path
  /** The row with the keyboard focus. It is stored as a path, because its index can change. */
  const activePath = useSignal(selectedPath)
  const id = useId()
  const typeAheadState = useRef({ text: '', atMs: 0 })
  useLayoutEffect(() => {
    activePath.value = selectedPath
  }, [selectedPath])
  const foundIndex = rows.findIndex(({ key }) => key === activePath.value)
  const activeIndex = Math.max(foundIndex, 0)
  // Scroll only when the active row changes, not when rows above it are added or removed.
  const scrollTarget = useMemo(() => activeIndex, [activePath.value, foundIndex >= 0])
  const goTo = (next: number): void => {
    activePath.value = rows[Math.min(Math.max(next, 0), rows.length - 1)]?.key ?? activePath.value
  }
  const open = (entry: TreeRow): void => {
    if (entry.key === selectedPath && entry.isDirectory) session.toggle(entry.key).catch(console.error)
    else location.hash = hrefOf('keys', segmentsOf(entry.key))
  }
  const typeAhead = (letter: string): void => {
    const nowMs = performance.now()
    const isNew = nowMs - typeAheadState.current.atMs > TYPE_AHEAD_MS
    const text = (isNew ? letter : typeAheadState.current.text + letter).toLowerCase()
    typeAheadState.current = { text, atMs: nowMs }
    const from = isNew ? activeIndex + 1 : activeIndex
    const matches = ({ name }: TreeRow): boolean => name.toLowerCase().startsWith(text)
    const next = rows.findIndex((entry, row) => row >= from && matches(entry))
    const target = next < 0 ? rows.findIndex(matches) : next
    if (target >= 0) goTo(target)
  }
  const handleKeyDown = (event: KeyboardEvent): void => {
    const entry = rows[activeIndex]
    if (entry === undefined || event.ctrlKey || event.metaKey || event.altKey) return
    const isExpanded = session.isExpanded(entry.key)
    if (event.key.length > 1) typeAheadState.current.atMs = Number.NEGATIVE_INFINITY
    if (event.key === 'ArrowDown') goTo(activeIndex + 1)
    else if (event.key === 'ArrowUp') goTo(activeIndex - 1)
    else if (event.key === 'Home') goTo(0)
    else if (event.key === 'End') goTo(rows.length - 1)
    else if (event.key === 'PageDown') goTo(activeIndex + PAGE_ROWS)
    else if (event.key === 'PageUp') goTo(activeIndex - PAGE_ROWS)
    else if (event.key === 'Enter' || event.key === ' ') open(entry)
    else if (event.key === 'ArrowRight') {
      if (entry.isDirectory && !isExpanded) session.toggle(entry.key).catch(console.error)
      else if (isExpanded) goTo(activeIndex + 1)
    } else if (event.key === 'ArrowLeft') {
      if (isExpanded && entry.depth > 0) session.toggle(entry.key).catch(console.error)
      else if (entry.depth > 0) activePath.value = parentOf(entry.key)
    } else if (event.key.length === 1) typeAhead(event.key)
    else return
    event.preventDefault()
  }
  return (
    <VirtualList
      count={rows.length}
      rowHeight={ROW_HEIGHT}
      label="Keys"
      role="tree"
      scrollToRow={scrollTarget}
      onKeyDown={handleKeyDown}
      activeId={`${id}${activeIndex}`}
      renderRow={(row) => {
        const entry = rows[row]
        if (entry === undefined) return null
        const isExpanded = session.isExpanded(entry.key)
        const count = session.childCountOf(parentOf(entry.key))
        return (
          <li
            key={entry.key}
            id={`${id}${row}`}
            class={`node ${row === activeIndex ? 'active' : ''} ${isHidden(entry.key) ? 'quiet' : ''}`}
            role="treeitem"
            tabIndex={-1}
            aria-level={entry.depth + 1}
            aria-setsize={entry.depth === 0 ? 1 : count}
            aria-posinset={entry.depth === 0 ? 1 : session.siblingIndexOf(entry) + 1}
            aria-selected={entry.key === selectedPath}
            aria-expanded={entry.isDirectory ? isExpanded : undefined}
            aria-busy={session.loadingPaths.value.has(entry.key)}
            // The indentation is capped, so that deeply nested names still fit.
            style={{ paddingLeft: `${6 + Math.min(entry.depth, 12) * 16}px` }}
          >
            {entry.isDirectory ? (
              <button
                type="button"
                class="plain twist"
                tabIndex={-1}
                aria-hidden="true"
                onClick={({ currentTarget }) => {
                  keepFocus(currentTarget)
                  session.toggle(entry.key).catch(console.error)
                }}
              >
                {isExpanded ? '▾' : '▸'}
              </button>
            ) : (
              <span class="twist" />
            )}
            <a
              href={hrefOf('keys', segmentsOf(entry.key))}
              tabIndex={-1}
              onClick={({ currentTarget }) => {
                keepFocus(currentTarget)
                activePath.value = entry.key
              }}
            >
              <bdi>{entry.name}</bdi>
            </a>
            {entry.hasTtl && (
              <span class="tag" title="It has a time to live">
                TTL
              </span>
            )}
          </li>
        )
      }}
    />
  )
}

/** Keeps the focus on the tree when a row is clicked. A focused row would lose the focus when it scrolls out of view and is unmounted. */
function keepFocus(clicked: HTMLElement): void {
  clicked.closest<HTMLElement>('[role="tree"]')?.focus({ preventScroll: true })
}
