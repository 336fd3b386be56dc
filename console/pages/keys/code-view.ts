/**
 * Wraps CodeMirror to view or edit a value, or to compare two versions of it.
 *
 * The editor is placed in a shadow root, where it can use style sheets that the content security policy blocks elsewhere. This module is
 * loaded when the first value is shown.
 */
import { defaultKeymap, history, historyKeymap } from '@codemirror/commands'
import { json } from '@codemirror/lang-json'
import { yaml } from '@codemirror/lang-yaml'
import { bracketMatching, foldGutter, foldKeymap, HighlightStyle, syntaxHighlighting } from '@codemirror/language'
import { MergeView, unifiedMergeView } from '@codemirror/merge'
import { highlightSelectionMatches, searchKeymap } from '@codemirror/search'
import { Compartment, EditorState, type Extension } from '@codemirror/state'
import { drawSelection, EditorView, highlightSpecialChars, keymap, lineNumbers } from '@codemirror/view'
import { tags } from '@lezer/highlight'
import type { ValueFormat } from './formats.ts'

/** The minimum width in CSS pixels for a side-by-side diff. A narrower editor shows a unified diff. */
const SIDE_BY_SIDE_WIDTH_MIN = 700

export interface CodeView {
  setText(text: string): void
  setFormat(format: ValueFormat): void
  focus(): void
  destroy(): void
}

export interface CodeOptions {
  readonly text: string
  readonly format: ValueFormat
  /** For screen readers. */
  readonly label: string
  readonly isEditable: boolean
  /** Called at each change by the user. */
  readonly onChange?: ((text: string) => void) | undefined
}

export function showCode(host: HTMLElement, options: CodeOptions): CodeView {
  const { root, parent } = shadowOf(host)
  const language = new Compartment()
  const extensions = [extensionsFor(options), language.of(languageOf(options.format)), MAX_HEIGHT_THEME]
  const view = new EditorView({ parent, root, doc: splitLines(options.text), extensions })
  return viewOf(view, language, () => view.destroy())
}

/** @param before The value that is currently stored. `options.text` is the user's version, which is editable. */
export function showComparison(host: HTMLElement, before: string, options: CodeOptions): CodeView {
  const { root, parent } = shadowOf(host)
  const language = new Compartment()
  const draftExtensions = [extensionsFor(options), language.of(languageOf(options.format))]
  if (host.clientWidth < SIDE_BY_SIDE_WIDTH_MIN) {
    const merged = unifiedMergeView({ original: splitLines(before), mergeControls: false })
    const view = new EditorView({ parent, root, doc: splitLines(options.text), extensions: [draftExtensions, merged] })
    return viewOf(view, language, () => view.destroy())
  }
  const currentExtensions = extensionsFor({ ...options, isEditable: false, label: 'Current value' })
  const view = new MergeView({
    parent,
    root,
    a: { doc: splitLines(before), extensions: [currentExtensions, languageOf(options.format)] },
    b: { doc: splitLines(options.text), extensions: draftExtensions },
  })
  return viewOf(view.b, language, () => view.destroy())
}

function viewOf(view: EditorView, language: Compartment, destroy: () => void): CodeView {
  return {
    setText: (text) => view.dispatch({ changes: { from: 0, to: view.state.doc.length, insert: splitLines(text) } }),
    setFormat: (format) => view.dispatch({ effects: language.reconfigure(languageOf(format)) }),
    focus: () => view.focus(),
    destroy,
  }
}

/** Only LF separates lines, so that other line endings in a value are preserved when it is saved. */
const LINE_SEPARATOR = EditorState.lineSeparator.of('\n')
const emptyState = EditorState.create({ extensions: LINE_SEPARATOR })

function splitLines(text: string) {
  return emptyState.toText(text)
}

function extensionsFor({ label, isEditable, onChange }: CodeOptions): Extension {
  return [
    LINE_SEPARATOR,
    lineNumbers(),
    foldGutter(),
    highlightSpecialChars(),
    history(),
    drawSelection(),
    isEditable ? bracketMatching() : [],
    highlightSelectionMatches(),
    syntaxHighlighting(HIGHLIGHT_STYLE),
    EditorView.lineWrapping,
    keymap.of([...defaultKeymap, ...searchKeymap, ...historyKeymap, ...foldKeymap]),
    EditorView.contentAttributes.of({ 'aria-label': label, tabindex: '0' }),
    EditorView.editable.of(isEditable),
    EditorState.readOnly.of(!isEditable),
    EditorView.updateListener.of((update) => {
      if (update.docChanged) onChange?.(update.state.sliceDoc())
    }),
    REPLACE_SELECTION_HANDLER,
    EditorView.darkTheme.of(matchMedia('(prefers-color-scheme: dark)').matches),
    THEME,
  ]
}

/**
 * Handles typing over a selection in the editor itself. The browser would give the new text the old text's colour with an inline style,
 * which the content security policy blocks and logs as an error.
 */
const REPLACE_SELECTION_HANDLER = EditorView.domEventHandlers({
  beforeinput: (event, view) => {
    const { data, inputType } = event
    if (inputType !== 'insertText' || data === null || view.composing) return false
    if (view.state.selection.main.empty) adoptSelection(view)
    if (view.state.selection.main.empty) return false
    view.dispatch(view.state.replaceSelection(data), { userEvent: 'input.type', scrollIntoView: true })
    event.preventDefault()
    return true
  },
})

/** Copies the DOM selection into the editor. The browser reports a new selection in a later task, so input can arrive first. */
function adoptSelection(view: EditorView): void {
  // Only in Chromium does a shadow root have a selection of its own.
  const root: DocumentOrShadowRoot & Partial<Pick<Document, 'getSelection'>> = view.root
  const selection = root.getSelection?.()
  if (!selection?.anchorNode || !selection.focusNode || selection.isCollapsed) return
  const anchor = view.posAtDOM(selection.anchorNode, selection.anchorOffset)
  view.dispatch({ selection: { anchor, head: view.posAtDOM(selection.focusNode, selection.focusOffset) } })
}

function languageOf(format: ValueFormat): Extension {
  if (format === 'json') return json()
  return format === 'yaml' ? yaml() : []
}

function shadowOf(host: HTMLElement): { readonly root: ShadowRoot; readonly parent: HTMLElement } {
  const root = host.shadowRoot ?? host.attachShadow({ mode: 'open' })
  const parent = document.createElement('div')
  root.replaceChildren(parent)
  return { root, parent }
}

/** Uses the page's colour variables, which follow the light or dark theme. */
const HIGHLIGHT_STYLE = HighlightStyle.define([
  { tag: [tags.propertyName, tags.definition(tags.propertyName), tags.keyword], color: 'var(--accent)' },
  { tag: [tags.string, tags.content], color: 'var(--ink)' },
  { tag: [tags.number, tags.bool, tags.null], color: 'var(--warn)' },
  { tag: [tags.comment, tags.punctuation, tags.separator, tags.meta], color: 'var(--quiet)' },
])

const THEME = EditorView.theme({
  '&': { color: 'var(--ink)', backgroundColor: 'var(--paper)', fontSize: '13px' },
  '&.cm-focused': { outline: '2px solid var(--accent)', outlineOffset: '1px' },
  '.cm-scroller': { fontFamily: 'var(--code)', lineHeight: '1.5' },
  '.cm-gutters': { backgroundColor: 'var(--raised)', color: 'var(--quiet)', border: 'none' },
  '.cm-cursor': { borderLeftColor: 'var(--ink)' },
  '.cm-panels': { backgroundColor: 'var(--raised)', color: 'var(--ink)' },
  '.cm-specialChar': { color: 'var(--bad)' },
})

/**
 * Limits the height, so that only the visible part of a long text is rendered. Diffs do not use this, and scroll together with their
 * container.
 */
const MAX_HEIGHT_THEME = EditorView.theme({ '.cm-scroller': { maxHeight: '60vh', overflow: 'auto' } })
