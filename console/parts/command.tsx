/** Shows a shell command of one or more lines, with a button that copies it. */
import { useSignal } from '@preact/signals'
import { useRef } from 'preact/hooks'
import { commandLine } from '../../src/platform/shell-words.ts'

export function CommandBox({
  label = 'Command line',
  lines,
}: {
  readonly label?: string
  readonly lines: readonly (readonly string[])[]
}) {
  const text = useRef<HTMLElement>(null)
  const statusText = useSignal('')
  const copy = async (): Promise<void> => {
    try {
      await navigator.clipboard.writeText(text.current?.textContent ?? '')
      statusText.value = 'Copied'
    } catch {
      // The clipboard API is unavailable without TLS, so select the text for the user to copy.
      if (text.current !== null) getSelection()?.selectAllChildren(text.current)
      statusText.value = 'Selected: copy it with Ctrl+C'
    }
  }
  return (
    <div class="command">
      <code ref={text} title={label}>
        {lines.map((words, row) =>
          // Each argument gets its own span, so that lines wrap only between arguments.
          words.map((word, at) => [at > 0 ? ' ' : row > 0 && ' \\\n  ', <span key={at}>{commandLine([word])}</span>]),
        )}
      </code>
      <button type="button" onClick={copy}>
        Copy
      </button>
      <span class="quiet" role="status">
        {statusText.value}
      </span>
    </div>
  )
}
