/**
 * Changing a value, or writing one for a key that is not there.
 *
 * Owns: what happens when somebody else was faster: both versions are shown, and the user decides.
 */

import { useSignal } from '@preact/signals'
import { useEffect, useRef } from 'preact/hooks'
import type { Node } from '../../api/keys.ts'
import { failureOf, mayBeApplied } from '../../api/messages.ts'
import { Notice } from '../../parts/notice.tsx'
import { SAVES } from '../../shortcuts.ts'
import { Code } from './code.tsx'
import type { CodeView } from './code-view.ts'
import { type Format, faultIn, guessFormat, indentJson } from './formats.ts'
import { LifeFields, type Seen, ttlOf } from './life.tsx'
import { nameOf } from './paths.ts'
import type { Draft, KeysSession } from './session.ts'
import { FormatChoice } from './value.tsx'
import { findKey, writeValue } from './write.ts'

/** Milliseconds after the last key press until a value is checked. */
const CHECK_MS = 300

export interface ValueEditorProps {
  readonly session: KeysSession
  readonly path: string
  readonly draft: Draft
  /** What is there now; undefined: no such key. */
  readonly seen: Seen | undefined
}

export function ValueEditor({ session, path, draft, seen }: ValueEditorProps) {
  const view = useRef<CodeView | undefined>(undefined)
  const format = useSignal<Format>(guessFormat(nameOf(path), draft.text))
  const fault = useSignal('')
  const problem = useSignal('')
  /** The editor's code is loaded on demand. */
  const isReady = useSignal(false)
  const isSaving = useSignal(false)
  /** What is compared with; undefined: nobody was faster. */
  const theirs = useSignal<Node | undefined>(undefined)
  const checking = useRef<ReturnType<typeof setTimeout> | undefined>(undefined)
  const base = useRef(draft.base)
  /** What the user saw there last. */
  const known = useRef(seen?.node.modifiedIndex === draft.base ? seen?.node.value : undefined)
  /** The value of a save that may have been applied. */
  const unconfirmed = useRef<string | null>(null)
  const textNow = (): string => view.current?.text() ?? draft.text
  const check = (): void => {
    clearTimeout(checking.current)
    const timer = setTimeout(() => {
      faultIn(textNow(), format.value).then((found) => {
        // A later check may have overtaken this one while its parser was loading.
        if (checking.current === timer) fault.value = found
      }, console.error)
    }, CHECK_MS)
    checking.current = timer
  }
  useEffect(() => {
    check()
    return () => {
      clearTimeout(checking.current)
      // Whoever looks at another key and comes back finds the text again.
      if (session.drafts.value.has(path)) session.setDraft(path, { text: textNow(), base: base.current })
    }
  }, [])
  const compare = (now: Node | undefined): void => {
    const text = textNow()
    theirs.value = now
    base.current = now?.modifiedIndex
    known.current = now?.value
    session.setDraft(path, { text, base: base.current })
  }
  const save = async (event: SubmitEvent): Promise<void> => {
    event.preventDefault()
    const form = { value: textNow(), ...ttlOf(new FormData(event.currentTarget as HTMLFormElement), seen) }
    isSaving.value = true
    problem.value = ''
    try {
      while (!(await writeValue(session.cluster, path, base.current, form))) {
        const now = await findKey(session.cluster, path)
        if (now?.value === undefined || now.value !== known.current) {
          compare(now)
          if (now === undefined) {
            problem.value = 'Nothing was written: somebody deleted this key first. Press Create to recreate it.'
          }
          return
        }
        // Only its time to live was renewed, which programs do every few seconds and nobody has to decide about.
        base.current = now.modifiedIndex
      }
      session.setDraft(path, undefined)
      await session.reload(path)
    } catch (error) {
      if (mayBeApplied(error)) unconfirmed.current = form.value
      problem.value = failureOf(error)
    } finally {
      isSaving.value = false
    }
  }
  const now = seen?.node
  const isOther = now?.modifiedIndex !== base.current && (now === undefined || now.value !== known.current)
  const isOvertaken = isOther && !isSaving.value
  const isApplied = isOvertaken && now?.value === unconfirmed.current
  return (
    <form class="value" aria-label="Edit value" onSubmit={save}>
      <div class="bar">
        <FormatChoice
          format={format.value}
          onChoose={(next) => {
            format.value = next
            check()
          }}
        />
        {format.value === 'json' && (
          <button
            type="button"
            disabled={!isReady.value || fault.value !== ''}
            onClick={() => view.current?.setText(indentJson(textNow()))}
          >
            Indent
          </button>
        )}
      </div>
      {isOvertaken && (
        <Notice kind="look">
          {now === undefined ? (
            'This key was deleted meanwhile. '
          ) : (
            <>
              {isApplied ? 'Your save was applied after all' : 'Somebody changed this key while you were editing'}{' '}
              (index {now.modifiedIndex}).{' '}
            </>
          )}
          <button type="button" onClick={() => compare(now)}>
            {now === undefined ? 'Recreate it with this value' : 'Compare both versions'}
          </button>
        </Notice>
      )}
      {theirs.value !== undefined && !isOvertaken && (
        <Notice kind="look">
          Nothing was written: somebody else changed this key first. The current value is red, yours is green. Edit
          yours and save, or cancel to keep theirs.
        </Notice>
      )}
      {fault.value !== '' && <Notice kind="look">{fault.value}</Notice>}
      <Code
        text={draft.text}
        format={format.value}
        label="New value"
        before={theirs.value?.value}
        onReady={(ready) => {
          view.current = ready
          isReady.value = true
          ready.focus()
        }}
        onChange={check}
      />
      <LifeFields seen={seen} />
      {problem.value !== '' && !isApplied && <Notice kind="bad">{problem.value}</Notice>}
      <div class="buttons">
        <button type="button" onClick={() => session.setDraft(path, undefined)}>
          Cancel
        </button>
        <button type="submit" class="main" {...SAVES} disabled={isSaving.value || isOvertaken}>
          {base.current === undefined ? 'Create' : 'Save'}
        </button>
      </div>
    </form>
  )
}
