/** Shows a command line with a button that copies it. */
import { useSignal } from '@preact/signals'
import { Fragment } from 'preact'
import { useRef } from 'preact/hooks'
import { commandLine } from '../../../src/platform/shell-words.ts'

export function CopyableCommand({ words }: { readonly words: readonly string[] }) {
  const text = useRef<HTMLElement>(null)
  const statusText = useSignal('')
  const copy = async (): Promise<void> => {
    try {
      await navigator.clipboard.writeText(commandLine(words))
      statusText.value = 'Copied'
    } catch {
      // The clipboard API is unavailable without TLS, so select the text for the user to copy.
      if (text.current !== null) getSelection()?.selectAllChildren(text.current)
      statusText.value = 'Selected: copy it with Ctrl+C'
    }
  }
  return (
    <div class="command">
      <code ref={text}>
        {words.map((word, at) => (
          // Each argument gets its own span, so that lines wrap only between arguments.
          <Fragment key={at}>
            {at > 0 && ' '}
            <span>{commandLine([word])}</span>
          </Fragment>
        ))}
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
