/** The keys that work on every page: Ctrl+S or Cmd+S saves, and `/` searches. */
import { signal } from '@preact/signals'
import { hrefOf } from './state.ts'

/** For the button that the shortcut presses. Buttons that delete never have it. */
export const SAVES = { 'aria-keyshortcuts': 'Control+S Meta+S', title: 'Ctrl+S' } as const

/** `/` was pressed on a page without a search field: Keys takes the focus into its own when it opens. */
export const wantsSearch = signal(false)

export function listenForShortcuts(): void {
  // Before the tree and the editor, which take keys for themselves.
  addEventListener('keydown', press, { capture: true })
}

function press(event: KeyboardEvent): void {
  const dialog = document.querySelector('dialog[open]')
  const isCommand = (event.ctrlKey || event.metaKey) && !event.altKey
  // A browser that fills in a form sends this event without a key.
  if (isCommand && !event.shiftKey && event.key?.toLowerCase() === 's') {
    const button = (dialog ?? document).querySelector<HTMLElement>('button[aria-keyshortcuts]')
    if (button === null) return
    event.preventDefault()
    if (!event.repeat) button.click()
  } else if (event.key === '/' && !isCommand && dialog === null && !isTyping(event)) {
    event.preventDefault()
    event.stopPropagation()
    search()
  }
}

function search(): void {
  const field = document.querySelector<HTMLInputElement>('main input[type="search"]')
  if (field === null) {
    wantsSearch.value = true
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
