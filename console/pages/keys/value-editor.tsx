/**
 * The editor for changing a value or creating a missing key. If another client changed the key first, it shows both versions and lets the
 * user decide.
 */

import { useSignal } from '@preact/signals'
import { useRef, useState } from 'preact/hooks'
import type { KeyNode } from '../../api/keys.ts'
import { describeWriteFailure, mayBeApplied } from '../../api/messages.ts'
import { Notice } from '../../parts/notice.tsx'
import { SAVE_SHORTCUT_PROPS } from '../../shortcuts.ts'
import { CodeEditor } from './code.tsx'
import type { CodeView } from './code-view.ts'
import { conflictOf, draftOf, setDraft, type ValueDraft } from './drafts.ts'
import { guessFormat, indentJson } from './formats.ts'
import { baseNameOf } from './paths.ts'
import type { KeysSession } from './session.ts'
import { findKey, writeValue } from './single-changes.ts'
import { TtlFields, ttlOf } from './ttl.tsx'
import { FormatSelect, useSyntaxError } from './value.tsx'

/** The delay between the last key press and the syntax check. */
const SYNTAX_CHECK_DELAY_MS = 300
/** A save is tried again when a renewal comes between its read and its write. */
const SAVE_ATTEMPTS_MAX = 20

export function ValueEditor({ session, draft }: { readonly session: KeysSession; readonly draft: ValueDraft }) {
  const { cluster } = session
  const selected = session.selected.value
  const { path } = selected
  /** Undefined until the editor's code has loaded. */
  const view = useSignal<CodeView | undefined>(undefined)
  const [format, setFormat] = useState(() => guessFormat(baseNameOf(path), draft.text))
  const syntaxError = useSyntaxError(draft.text, format, SYNTAX_CHECK_DELAY_MS)
  const errorMessage = useSignal('')
  const isSaving = useSignal(false)
  /** The value of a save that may have been applied. */
  const unconfirmedValue = useRef<string | null>(null)
  const update = (change: Partial<ValueDraft>): void => {
    const latest = draftOf(cluster, path)
    if (latest !== undefined) setDraft(cluster, path, { ...latest, ...change })
  }
  const compareWith = (base: KeyNode | undefined): void => update({ base, isComparing: base !== undefined })
  const write = async (saved: ValueDraft): Promise<void> => {
    for (let attempt = 0; attempt < SAVE_ATTEMPTS_MAX; attempt += 1) {
      // A renewal sends no event, so the TTL that the page shows may be old.
      const stored = await findKey(cluster, path)
      if (conflictOf(saved, stored) !== undefined) {
        compareWith(stored)
        if (stored === undefined)
          errorMessage.value = 'Nothing was written: somebody deleted this key first. Press Create to recreate it.'
        return
      }
      if (await writeValue(cluster, path, stored, { value: saved.text, ...ttlOf(saved.ttl, stored) }))
        return setDraft(cluster, path, undefined)
    }
    errorMessage.value = 'Nothing was written: another client keeps writing this key. Try again, or stop that client.'
  }
  const save = async (event: SubmitEvent): Promise<void> => {
    event.preventDefault()
    // The prop lacks what was typed since the last render.
    const saved = draftOf(cluster, path) ?? draft
    isSaving.value = true
    errorMessage.value = ''
    try {
      await write(saved)
      await session.reload(path)
    } catch (error) {
      if (mayBeApplied(error)) unconfirmedValue.current = saved.text
      errorMessage.value = describeWriteFailure(error)
    } finally {
      isSaving.value = false
    }
  }
  // A key that could not be read need not be gone.
  const current = selected.kind === 'found' ? selected.node : selected.kind === 'missing' ? undefined : draft.base
  const conflict = isSaving.value ? undefined : conflictOf(draft, current)
  const isApplied = conflict !== undefined && current?.value === unconfirmedValue.current
  const canSave = !isSaving.value && conflict === undefined
  return (
    <form class="value" aria-label="Edit value" onSubmit={save}>
      <div class="bar">
        <FormatSelect format={format} onSelect={setFormat} />
        {format === 'json' && (
          <button
            type="button"
            disabled={view.value === undefined || syntaxError !== ''}
            onClick={() => view.value?.setText(indentJson(draft.text))}
          >
            Indent
          </button>
        )}
      </div>
      {conflict !== undefined && (
        <Notice kind="warn">
          {describeConflict(conflict, current, isApplied)}{' '}
          <button type="button" onClick={() => compareWith(current)}>
            {current === undefined ? 'Recreate it with this value' : 'Compare both versions'}
          </button>
        </Notice>
      )}
      {draft.isComparing && conflict === undefined && (
        <Notice kind="warn">
          Nothing was written: somebody else changed this key first. The current value is red, yours is green. The key
          has {current?.expiration === undefined ? 'no' : 'a'} TTL. Edit yours and save, or cancel to keep theirs.
        </Notice>
      )}
      {syntaxError !== '' && <Notice kind="warn">{syntaxError}</Notice>}
      <CodeEditor
        text={draft.text}
        format={format}
        label="New value"
        compareWith={draft.isComparing ? draft.base?.value : undefined}
        onReady={(ready) => {
          view.value = ready
          ready.focus()
        }}
        onChange={(text) => update({ text })}
      />
      <TtlFields choice={draft.ttl} hasTtl={current?.expiration !== undefined} onChange={(ttl) => update({ ttl })} />
      {errorMessage.value !== '' && !isApplied && <Notice kind="bad">{errorMessage.value}</Notice>}
      <div class="buttons">
        <button type="button" onClick={() => setDraft(cluster, path, undefined)}>
          Cancel
        </button>
        <button type="submit" class="main" {...SAVE_SHORTCUT_PROPS} disabled={!canSave}>
          {draft.base === undefined ? 'Create' : 'Save'}
        </button>
      </div>
    </form>
  )
}

function describeConflict(conflict: 'value' | 'ttl', current: KeyNode | undefined, isApplied: boolean): string {
  if (current === undefined) return 'This key was deleted meanwhile.'
  if (isApplied) return `Your save was applied after all (index ${current.modifiedIndex}).`
  const what = conflict === 'ttl' ? 'the TTL of this key' : 'this key'
  return `Somebody changed ${what} while you were editing (index ${current.modifiedIndex}).`
}
