/** Keyboard shortcuts for every page: Ctrl+S or Cmd+S saves, and `/` searches. */
import { signal } from '@preact/signals'
import { hrefOf } from './state.ts'

/** Props that mark the button which the save shortcut clicks. Never use them on a button that deletes. */
export const SAVE_SHORTCUT_PROPS = { 'aria-keyshortcuts': 'Control+S Meta+S', title: 'Ctrl+S' } as const

/** Set when `/` is pressed on a page without a search field. The Keys page then focuses its search field when it opens. */
export const shouldFocusSearch = signal(false)

export function listenForShortcuts(): void {
  // Use the capture phase, because the tree and the editor consume key events.
  addEventListener('keydown', handleKeyDown, { capture: true })
}

function handleKeyDown(event: KeyboardEvent): void {
  const dialog = document.querySelector('dialog[open]')
  const isCommand = (event.ctrlKey || event.metaKey) && !event.altKey
  // A browser's form autofill sends this event without a key.
  if (isCommand && !event.shiftKey && event.key?.toLowerCase() === 's') {
    const button = (dialog ?? document).querySelector<HTMLElement>('button[aria-keyshortcuts]')
    if (button === null) return
    event.preventDefault()
    if (!event.repeat) button.click()
  } else if (event.key === '/' && !isCommand && dialog === null && !isTyping(event)) {
    event.preventDefault()
    event.stopPropagation()
    focusSearch()
  }
}

function focusSearch(): void {
  const field = document.querySelector<HTMLInputElement>('main input[type="search"]')
  if (field === null) {
    shouldFocusSearch.value = true
    location.hash = hrefOf('keys')
    return
  }
  field.focus()
  field.select()
}

function isTyping(event: KeyboardEvent): boolean {
  // The editor is in a shadow root, which hides it from `target`.
  const [target] = event.composedPath()
  if (!(target instanceof HTMLElement)) return false
  return target.isContentEditable || target.matches('textarea, input:not([type="checkbox"], [type="radio"])')
}
