/** The read-only view of a key's value. Editing is in value-editor.tsx. */

import { useSignal } from '@preact/signals'
import { pause } from '../../../src/platform/backoff.ts'
import type { KeyNode } from '../../api/keys.ts'
import { formatBytes } from '../../format.ts'
import { useAbortable } from '../../parts/hooks.ts'
import { Masked } from '../../parts/masked.tsx'
import { Notice } from '../../parts/notice.tsx'
import { mayWrite } from '../../permissions.ts'
import { CodeEditor } from './code.tsx'
import { download } from './copy.ts'
import { newDraft, setDraft } from './drafts.ts'
import { findSyntaxError, guessFormat, indentJson, isBinary, type ValueFormat } from './formats.ts'
import { baseNameOf } from './paths.ts'
import type { KeysSession } from './session.ts'

/** Values up to this length are shown in full and can be edited. */
const EDITABLE_CHARS_MAX = 1_000_000
/** How much of a longer value is shown. */
const EXCERPT_CHARS = 20_000

export interface ValueViewerProps {
  readonly session: KeysSession
  readonly node: KeyNode
}

export function ValueViewer({ session, node }: ValueViewerProps) {
  const value = node.value ?? ''
  const isLong = value.length > EDITABLE_CHARS_MAX
  const chosenFormat = useSignal<ValueFormat | undefined>(undefined)
  const isIndented = useSignal(false)
  const format = chosenFormat.value ?? guessFormat(baseNameOf(node.key), value)
  const syntaxError = useSyntaxError(value, format, 0)
  const canIndent = format === 'json' && syntaxError === ''
  const text = isLong ? value.slice(0, EXCERPT_CHARS) : canIndent && isIndented.value ? indentJson(value) : value
  return (
    <section class="value" aria-label="Value">
      <div class="bar">
        <FormatSelect
          format={format}
          onSelect={(next) => {
            chosenFormat.value = next
          }}
        />
        {canIndent && !isLong && (
          <label class="check">
            <input
              type="checkbox"
              checked={isIndented.value}
              onChange={({ currentTarget }) => {
                isIndented.value = currentTarget.checked
              }}
            />
            Indented
          </label>
        )}
        <span class="quiet size">{formatBytes(new Blob([value]).size)}</span>
        <button type="button" onClick={() => download(baseNameOf(node.key), value, 'text/plain')}>
          Download
        </button>
        {mayWrite(node.key) && (
          <button
            type="button"
            class="main"
            disabled={isLong}
            onClick={() => setDraft(session.cluster, node.key, newDraft(node))}
          >
            Edit
          </button>
        )}
      </div>
      {isLong && (
        <Notice kind="warn">
          This value is long. Here are its first {EXCERPT_CHARS.toLocaleString('en')} characters; download it to see
          all. To change it, use <code>curl -X PUT --data-urlencode value@FILE</code>.
        </Notice>
      )}
      {isBinary(value.slice(0, EDITABLE_CHARS_MAX)) && (
        <Notice kind="warn">
          This value holds bytes that are not text. Editing it here may damage them; write it with the program that made
          it.
        </Notice>
      )}
      <Masked path={node.key} values={[value]}>
        {syntaxError !== '' && <Notice kind="warn">{syntaxError}</Notice>}
        {value === '' ? (
          <p class="quiet">The value is empty.</p>
        ) : (
          <CodeEditor text={text} format={format} label="Value" />
        )}
      </Masked>
    </section>
  )
}

/** The text's syntax error, or an empty string. @param delayMs How long the text must stay the same before it is checked. */
export function useSyntaxError(text: string, format: ValueFormat, delayMs: number): string {
  const syntaxError = useSignal('')
  const check = async (signal: AbortSignal): Promise<void> => {
    await pause(delayMs, signal)
    const found = signal.aborted ? '' : await findSyntaxError(text, format)
    // A later check may have started while this one was loading its parser.
    if (!signal.aborted) syntaxError.value = found
  }
  useAbortable((signal) => check(signal).catch(console.error), [text, format])
  return syntaxError.value
}

export function FormatSelect({
  format,
  onSelect,
}: {
  readonly format: ValueFormat
  readonly onSelect: (format: ValueFormat) => void
}) {
  return (
    <select
      aria-label="Format"
      value={format}
      onChange={({ currentTarget }) => onSelect(currentTarget.value as ValueFormat)}
    >
      <option value="text">Text</option>
      <option value="json">JSON</option>
      <option value="yaml">YAML</option>
    </select>
  )
}
