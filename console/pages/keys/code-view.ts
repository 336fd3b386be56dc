/**
 * CodeMirror, as this page uses it: a value to read or to change, or two versions of one beside each other.
 *
 * Owns: its looks and its place in a shadow root, where it may use style sheets that the content security policy refuses
 * elsewhere. Loaded when the first value is shown.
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
import type { Format } from './formats.ts'

/** Two versions beside each other need so many CSS pixels; in less they stand in one text. */
const BESIDE_MIN = 700

export interface CodeView {
  text(): string
  setText(text: string): void
  setFormat(format: Format): void
  focus(): void
  destroy(): void
}

export interface CodeOptions {
  readonly text: string
  readonly format: Format
  /** For screen readers. */
  readonly label: string
  readonly isEditable: boolean
  /** Called at each change by the user. */
  readonly onChange?: (() => void) | undefined
}

export function showCode(host: HTMLElement, options: CodeOptions): CodeView {
  const { root, parent } = shadowOf(host)
  const language = new Compartment()
  const extensions = [extensionsFor(options), language.of(languageOf(options.format)), BOUNDED]
  const view = new EditorView({ parent, root, doc: splitLines(options.text), extensions })
  return viewOf(view, language, () => view.destroy())
}

/** @param before What is there now. `options.text` is what the user wants, and can be changed. */
export function showComparison(host: HTMLElement, before: string, options: CodeOptions): CodeView {
  const { root, parent } = shadowOf(host)
  const language = new Compartment()
  const mine = [extensionsFor(options), language.of(languageOf(options.format))]
  if (host.clientWidth < BESIDE_MIN) {
    const merged = unifiedMergeView({ original: splitLines(before), mergeControls: false })
    const view = new EditorView({ parent, root, doc: splitLines(options.text), extensions: [mine, merged] })
    return viewOf(view, language, () => view.destroy())
  }
  const theirs = extensionsFor({ ...options, isEditable: false, label: 'Current value' })
  const view = new MergeView({
    parent,
    root,
    a: { doc: splitLines(before), extensions: [theirs, languageOf(options.format)] },
    b: { doc: splitLines(options.text), extensions: mine },
  })
  return viewOf(view.b, language, () => view.destroy())
}

function viewOf(view: EditorView, language: Compartment, destroy: () => void): CodeView {
  return {
    text: () => view.state.sliceDoc(),
    setText: (text) => view.dispatch({ changes: { from: 0, to: view.state.doc.length, insert: splitLines(text) } }),
    setFormat: (format) => view.dispatch({ effects: language.reconfigure(languageOf(format)) }),
    focus: () => view.focus(),
    destroy,
  }
}

/** Only line feeds part lines, so that a value with other line ends is saved with them. */
const LINES = EditorState.lineSeparator.of('\n')
const lines = EditorState.create({ extensions: LINES })

function splitLines(text: string) {
  return lines.toText(text)
}

function extensionsFor({ label, isEditable, onChange }: CodeOptions): Extension {
  return [
    LINES,
    lineNumbers(),
    foldGutter(),
    highlightSpecialChars(),
    history(),
    drawSelection(),
    isEditable ? bracketMatching() : [],
    highlightSelectionMatches(),
    syntaxHighlighting(COLOURS),
    EditorView.lineWrapping,
    keymap.of([...defaultKeymap, ...searchKeymap, ...historyKeymap, ...foldKeymap]),
    EditorView.contentAttributes.of({ 'aria-label': label, tabindex: '0' }),
    EditorView.editable.of(isEditable),
    EditorState.readOnly.of(!isEditable),
    EditorView.updateListener.of((update) => {
      if (update.docChanged) onChange?.()
    }),
    TYPING_OVER,
    EditorView.darkTheme.of(matchMedia('(prefers-color-scheme: dark)').matches),
    LOOKS,
  ]
}

/**
 * Typing over a selection, done by the editor. A browser would give the new text the colour of the old by an inline style, which the
 * content security policy refuses with an error in the log.
 */
const TYPING_OVER = EditorView.domEventHandlers({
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

/** The browser reports a new selection in a later task, so typing can come first. */
function adoptSelection(view: EditorView): void {
  // Only in Chromium does a shadow root have a selection of its own.
  const root: DocumentOrShadowRoot & Partial<Pick<Document, 'getSelection'>> = view.root
  const chosen = root.getSelection?.()
  if (!chosen?.anchorNode || !chosen.focusNode || chosen.isCollapsed) return
  const anchor = view.posAtDOM(chosen.anchorNode, chosen.anchorOffset)
  view.dispatch({ selection: { anchor, head: view.posAtDOM(chosen.focusNode, chosen.focusOffset) } })
}

function languageOf(format: Format): Extension {
  if (format === 'json') return json()
  return format === 'yaml' ? yaml() : []
}

function shadowOf(host: HTMLElement): { readonly root: ShadowRoot; readonly parent: HTMLElement } {
  const root = host.shadowRoot ?? host.attachShadow({ mode: 'open' })
  const parent = document.createElement('div')
  root.replaceChildren(parent)
  return { root, parent }
}

/** The page's own colours, which follow its light and dark. */
const COLOURS = HighlightStyle.define([
  { tag: [tags.propertyName, tags.definition(tags.propertyName), tags.keyword], color: 'var(--accent)' },
  { tag: [tags.string, tags.content], color: 'var(--ink)' },
  { tag: [tags.number, tags.bool, tags.null], color: 'var(--look)' },
  { tag: [tags.comment, tags.punctuation, tags.separator, tags.meta], color: 'var(--quiet)' },
])

const LOOKS = EditorView.theme({
  '&': { color: 'var(--ink)', backgroundColor: 'var(--paper)', fontSize: '13px' },
  '&.cm-focused': { outline: '2px solid var(--accent)', outlineOffset: '1px' },
  '.cm-scroller': { fontFamily: 'var(--code)', lineHeight: '1.5' },
  '.cm-gutters': { backgroundColor: 'var(--raised)', color: 'var(--quiet)', border: 'none' },
  '.cm-cursor': { borderLeftColor: 'var(--ink)' },
  '.cm-panels': { backgroundColor: 'var(--raised)', color: 'var(--ink)' },
  '.cm-specialChar': { color: 'var(--bad)' },
})

/** Of a long text only what is in sight is drawn. Compared texts scroll together, with what is around them. */
const BOUNDED = EditorView.theme({ '.cm-scroller': { maxHeight: '60vh', overflow: 'auto' } })
