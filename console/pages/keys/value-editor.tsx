/**
 * The editor for changing a value or creating a missing key. If another client changed the key first, it shows both versions and lets the
 * user decide.
 */

import { useSignal } from '@preact/signals'
import { useEffect, useRef } from 'preact/hooks'
import type { KeyNode } from '../../api/keys.ts'
import { describeWriteFailure, mayBeApplied } from '../../api/messages.ts'
import { Notice } from '../../parts/notice.tsx'
import { SAVE_SHORTCUT_PROPS } from '../../shortcuts.ts'
import { CodeEditor } from './code.tsx'
import type { CodeView } from './code-view.ts'
import { findSyntaxError, guessFormat, indentJson, type ValueFormat } from './formats.ts'
import { baseNameOf } from './paths.ts'
import type { KeysSession, ValueDraft } from './session.ts'
import { type FetchedNode, TtlFields, ttlOf } from './ttl.tsx'
import { FormatSelect } from './value.tsx'
import { findKey, writeValue } from './write.ts'

/** The delay between the last key press and the syntax check. */
const SYNTAX_CHECK_DELAY_MS = 300

export interface ValueEditorProps {
  readonly session: KeysSession
  readonly path: string
  readonly draft: ValueDraft
  /** The key's current state, or undefined if it does not exist. */
  readonly fetched: FetchedNode | undefined
}

export function ValueEditor({ session, path, draft, fetched }: ValueEditorProps) {
  const view = useRef<CodeView | undefined>(undefined)
  const format = useSignal<ValueFormat>(guessFormat(baseNameOf(path), draft.text))
  const syntaxError = useSignal('')
  const errorMessage = useSignal('')
  /** Whether the editor has loaded. Its code is loaded on demand. */
  const isReady = useSignal(false)
  const isSaving = useSignal(false)
  /** The concurrently written version to compare with, or undefined if there is no conflict. */
  const conflictingNode = useSignal<KeyNode | undefined>(undefined)
  const checkTimer = useRef<ReturnType<typeof setTimeout> | undefined>(undefined)
  const baseIndex = useRef(draft.baseIndex)
  /** The stored value that the user last saw. */
  const baseValue = useRef(fetched?.node.modifiedIndex === draft.baseIndex ? fetched?.node.value : undefined)
  /** The value of a save that may have been applied. */
  const unconfirmedValue = useRef<string | null>(null)
  const currentText = (): string => view.current?.text() ?? draft.text
  const scheduleSyntaxCheck = (): void => {
    clearTimeout(checkTimer.current)
    const timer = setTimeout(() => {
      findSyntaxError(currentText(), format.value).then((found) => {
        // A later check may have started while this one was loading its parser.
        if (checkTimer.current === timer) syntaxError.value = found
      }, console.error)
    }, SYNTAX_CHECK_DELAY_MS)
    checkTimer.current = timer
  }
  useEffect(() => {
    scheduleSyntaxCheck()
    return () => {
      clearTimeout(checkTimer.current)
      // Save the draft, so that the text is still there when the user returns from another key.
      if (session.drafts.value.has(path)) session.setDraft(path, { text: currentText(), baseIndex: baseIndex.current })
    }
  }, [])
  const showConflict = (current: KeyNode | undefined): void => {
    const text = currentText()
    conflictingNode.value = current
    baseIndex.current = current?.modifiedIndex
    baseValue.current = current?.value
    session.setDraft(path, { text, baseIndex: baseIndex.current })
  }
  const save = async (event: SubmitEvent): Promise<void> => {
    event.preventDefault()
    const form = { value: currentText(), ...ttlOf(new FormData(event.currentTarget as HTMLFormElement), fetched) }
    isSaving.value = true
    errorMessage.value = ''
    try {
      while (!(await writeValue(session.cluster, path, baseIndex.current, form))) {
        const current = await findKey(session.cluster, path)
        if (current?.value === undefined || current.value !== baseValue.current) {
          showConflict(current)
          if (current === undefined) {
            errorMessage.value = 'Nothing was written: somebody deleted this key first. Press Create to recreate it.'
          }
          return
        }
        // Only the TTL was renewed, which programs do every few seconds. This is not a conflict, so retry.
        baseIndex.current = current.modifiedIndex
      }
      session.setDraft(path, undefined)
      await session.reload(path)
    } catch (error) {
      if (mayBeApplied(error)) unconfirmedValue.current = form.value
      errorMessage.value = describeWriteFailure(error)
    } finally {
      isSaving.value = false
    }
  }
  const current = fetched?.node
  const hasChanged =
    current?.modifiedIndex !== baseIndex.current && (current === undefined || current.value !== baseValue.current)
  const hasConflict = hasChanged && !isSaving.value
  const isApplied = hasConflict && current?.value === unconfirmedValue.current
  return (
    <form class="value" aria-label="Edit value" onSubmit={save}>
      <div class="bar">
        <FormatSelect
          format={format.value}
          onSelect={(next) => {
            format.value = next
            scheduleSyntaxCheck()
          }}
        />
        {format.value === 'json' && (
          <button
            type="button"
            disabled={!isReady.value || syntaxError.value !== ''}
            onClick={() => view.current?.setText(indentJson(currentText()))}
          >
            Indent
          </button>
        )}
      </div>
      {hasConflict && (
        <Notice kind="warn">
          {current === undefined ? (
            'This key was deleted meanwhile. '
          ) : (
            <>
              {isApplied ? 'Your save was applied after all' : 'Somebody changed this key while you were editing'}{' '}
              (index {current.modifiedIndex}).{' '}
            </>
          )}
          <button type="button" onClick={() => showConflict(current)}>
            {current === undefined ? 'Recreate it with this value' : 'Compare both versions'}
          </button>
        </Notice>
      )}
      {conflictingNode.value !== undefined && !hasConflict && (
        <Notice kind="warn">
          Nothing was written: somebody else changed this key first. The current value is red, yours is green. Edit
          yours and save, or cancel to keep theirs.
        </Notice>
      )}
      {syntaxError.value !== '' && <Notice kind="warn">{syntaxError.value}</Notice>}
      <CodeEditor
        text={draft.text}
        format={format.value}
        label="New value"
        compareWith={conflictingNode.value?.value}
        onReady={(ready) => {
          view.current = ready
          isReady.value = true
          ready.focus()
        }}
        onChange={scheduleSyntaxCheck}
      />
      <TtlFields fetched={fetched} />
      {errorMessage.value !== '' && !isApplied && <Notice kind="bad">{errorMessage.value}</Notice>}
      <div class="buttons">
        <button type="button" onClick={() => session.setDraft(path, undefined)}>
          Cancel
        </button>
        <button type="submit" class="main" {...SAVE_SHORTCUT_PROPS} disabled={isSaving.value || hasConflict}>
          {baseIndex.current === undefined ? 'Create' : 'Save'}
        </button>
      </div>
    </form>
  )
}
