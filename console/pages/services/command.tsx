/** A command line, ready to be copied. */
import { useSignal } from '@preact/signals'
import { Fragment } from 'preact'
import { useRef } from 'preact/hooks'
import { commandLine } from '../../../src/platform/shell-words.ts'

export function Command({ words }: { readonly words: readonly string[] }) {
  const text = useRef<HTMLElement>(null)
  const said = useSignal('')
  const copy = async (): Promise<void> => {
    try {
      await navigator.clipboard.writeText(commandLine(words))
      said.value = 'Copied'
    } catch {
      // Browsers keep the clipboard from pages without TLS; what is selected can be copied by hand.
      if (text.current !== null) getSelection()?.selectAllChildren(text.current)
      said.value = 'Selected: copy it with Ctrl+C'
    }
  }
  return (
    <div class="command">
      <code ref={text}>
        {words.map((word, at) => (
          // A line may end between words and not within an option.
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
        {said.value}
      </span>
    </div>
  )
}
