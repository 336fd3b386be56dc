/** A component that shows a value, or a diff of two versions, in CodeMirror. CodeMirror is loaded on first use. */
import { useEffect, useRef } from 'preact/hooks'
import type { CodeView } from './code-view.ts'
import type { ValueFormat } from './formats.ts'

export interface CodeEditorProps {
  /** The initial text. When this prop changes, it replaces the editor's content. */
  readonly text: string
  readonly format: ValueFormat
  readonly label: string
  /** If given, the text is editable. Called with the view once the editor has loaded. */
  readonly onReady?: ((view: CodeView) => void) | undefined
  readonly onChange?: (() => void) | undefined
  /** If given, the stored value to compare the text with. */
  readonly compareWith?: string | undefined
}

export function CodeEditor({ text, format, label, onReady, onChange, compareWith }: CodeEditorProps) {
  const host = useRef<HTMLDivElement>(null)
  const view = useRef<CodeView | undefined>(undefined)
  // Keep the latest props in refs, because the view outlives this render.
  const latestOnChange = useRef(onChange)
  latestOnChange.current = onChange
  const latestText = useRef(text)
  latestText.current = text
  useEffect(() => {
    let isMounted = true
    import('./code-view.ts').then(({ showCode, showComparison }) => {
      const element = host.current
      if (!isMounted || element === null) return
      const isEditable = onReady !== undefined
      const options = {
        text: latestText.current,
        format,
        label,
        isEditable,
        onChange: () => latestOnChange.current?.(),
      }
      view.current =
        compareWith === undefined ? showCode(element, options) : showComparison(element, compareWith, options)
      onReady?.(view.current)
    }, console.error)
    return () => {
      isMounted = false
      view.current?.destroy()
      view.current = undefined
    }
  }, [label, compareWith])
  useEffect(() => view.current?.setText(text), [text])
  useEffect(() => view.current?.setFormat(format), [format])
  return <div class={compareWith === undefined ? 'code' : 'code compared'} ref={host} />
}
