/** A component that shows a value, or a diff of two versions, in CodeMirror. CodeMirror is initialized on first use. */
import { useEffect, useRef } from 'preact/hooks'
import type { CodeView } from './code-view.ts'
import type { ValueFormat } from './formats.ts'

export interface CodeEditorProps {
  /** The initial text. When this prop changes, it replaces the content of a view that is not editable. */
  readonly text: string
  readonly format: ValueFormat
  readonly label: string
  /** If given, the text is editable. Called with the view once the editor has loaded. */
  readonly onReady?: ((view: CodeView) => void) | undefined
  readonly onChange?: ((text: string) => void) | undefined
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
  const isEditable = onReady !== undefined
  useEffect(() => {
    let isMounted = true
    import('./code-view.ts').then(({ showCode, showComparison }) => {
      const element = host.current
      if (!isMounted || element === null) return
      const options = {
        text: latestText.current,
        format,
        label,
        isEditable,
        onChange: (changed: string) => latestOnChange.current?.(changed),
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
  // While the user types, the prop lags behind the editor.
  useEffect(() => (isEditable ? undefined : view.current?.setText(text)), [text])
  useEffect(() => view.current?.setFormat(format), [format])
  return <div class={compareWith === undefined ? 'code' : 'code compared'} ref={host} />
}
