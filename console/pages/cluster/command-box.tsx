/** Shows a shell command of one or more lines, with a button that copies it. */
import { useSignal } from '@preact/signals'
import { commandLine } from '../../../src/platform/shell-words.ts'

export function CommandBox({
  label,
  lines,
}: {
  readonly label: string
  readonly lines: readonly (readonly string[])[]
}) {
  const isCopied = useSignal(false)
  const command = lines.map(commandLine).join(' \\\n  ')
  // The clipboard API is unavailable without TLS, except on localhost. The user can then select the text instead.
  const { clipboard } = navigator as { readonly clipboard?: Clipboard }
  const copy = async (): Promise<void> => {
    await clipboard?.writeText(command)
    isCopied.value = true
  }
  return (
    <div class="command">
      <textarea aria-label={label} readOnly rows={lines.length} value={command} />
      {clipboard !== undefined && (
        <button type="button" onClick={copy}>
          {isCopied.value ? 'Copied' : 'Copy'}
        </button>
      )}
    </div>
  )
}
