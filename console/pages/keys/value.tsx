/** A key's value, to read. Changing it is a step of its own (value-editor.tsx). */

import { useSignal } from '@preact/signals'
import { useEffect } from 'preact/hooks'
import type { Node } from '../../api/keys.ts'
import { bytes } from '../../format.ts'
import { mayWrite } from '../../me.ts'
import { Masked } from '../../parts/masked.tsx'
import { Notice } from '../../parts/notice.tsx'
import { Code } from './code.tsx'
import { download } from './copy.ts'
import { type Format, faultIn, guessFormat, indentJson, isBinary } from './formats.ts'
import { nameOf } from './paths.ts'
import type { KeysSession } from './session.ts'

/** Characters up to which a value is shown as a whole, and may be changed here. */
const WHOLE_MAX = 1_000_000
/** Of a longer one: the first so many. */
const EXCERPT = 20_000

export interface ValueProps {
  readonly session: KeysSession
  readonly node: Node
}

export function Value({ session, node }: ValueProps) {
  const value = node.value ?? ''
  const isLong = value.length > WHOLE_MAX
  const chosen = useSignal<Format | undefined>(undefined)
  const isIndented = useSignal(false)
  const fault = useSignal('')
  const format = chosen.value ?? guessFormat(nameOf(node.key), value)
  useEffect(() => {
    let isWanted = true
    faultIn(value, format).then((found) => {
      if (isWanted) fault.value = found
    }, console.error)
    return () => {
      isWanted = false
    }
  }, [value, format])
  const canIndent = format === 'json' && fault.value === ''
  const text = isLong ? value.slice(0, EXCERPT) : canIndent && isIndented.value ? indentJson(value) : value
  return (
    <section class="value" aria-label="Value">
      <div class="bar">
        <FormatChoice
          format={format}
          onChoose={(next) => {
            chosen.value = next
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
        <span class="quiet size">{bytes(new Blob([value]).size)}</span>
        <button type="button" onClick={() => download(nameOf(node.key), value, 'text/plain')}>
          Download
        </button>
        {mayWrite(node.key) && (
          <button
            type="button"
            class="main"
            disabled={isLong}
            onClick={() => session.setDraft(node.key, { text: value, base: node.modifiedIndex })}
          >
            Edit
          </button>
        )}
      </div>
      {isLong && (
        <Notice kind="look">
          This value is long. Here are its first {EXCERPT.toLocaleString('en')} characters; download it to see all. To
          change it, use <code>curl -X PUT --data-urlencode value@FILE</code>.
        </Notice>
      )}
      {isBinary(value.slice(0, WHOLE_MAX)) && (
        <Notice kind="look">
          This value holds bytes that are not text. Editing it here may damage them; write it with the program that made
          it.
        </Notice>
      )}
      <Masked path={node.key} values={[value]}>
        {fault.value !== '' && <Notice kind="look">{fault.value}</Notice>}
        {value === '' ? <p class="quiet">The value is empty.</p> : <Code text={text} format={format} label="Value" />}
      </Masked>
    </section>
  )
}

export function FormatChoice({
  format,
  onChoose,
}: {
  readonly format: Format
  readonly onChoose: (format: Format) => void
}) {
  return (
    <select
      aria-label="Format"
      value={format}
      onChange={({ currentTarget }) => onChoose(currentTarget.value as Format)}
    >
      <option value="text">Text</option>
      <option value="json">JSON</option>
      <option value="yaml">YAML</option>
    </select>
  )
}
