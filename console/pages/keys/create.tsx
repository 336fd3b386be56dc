/** A new key or directory, never in the place of one that is there. */

import { useSignal } from '@preact/signals'
import { useLayoutEffect, useRef } from 'preact/hooks'
import { putKey } from '../../api/keys.ts'
import { failureOf } from '../../api/messages.ts'
import { Dialog, DialogButtons } from '../../parts/dialog.tsx'
import { Notice } from '../../parts/notice.tsx'
import { SAVES } from '../../shortcuts.ts'
import { hrefOf } from '../../state.ts'
import { LifeFields, ttlOf } from './life.tsx'
import { childOf, faultOf, namesOf, pathOf } from './paths.ts'
import type { KeysSession } from './session.ts'

export interface CreateProps {
  readonly session: KeysSession
  /** Where it begins. */
  readonly directory: string
  readonly onClose: () => void
}

export function CreateDialog({ session, directory, onClose }: CreateProps) {
  const problem = useSignal('')
  const isDirectory = useSignal(false)
  const path = useRef<HTMLInputElement>(null)
  // The name is typed behind the directory.
  useLayoutEffect(() => path.current?.setSelectionRange(-1, -1), [])
  const submit = async (event: SubmitEvent): Promise<void> => {
    event.preventDefault()
    const fields = new FormData(event.currentTarget as HTMLFormElement)
    const key = pathOf(namesOf(String(fields.get('path'))))
    problem.value = faultOf(key) ?? ''
    if (problem.value !== '') return
    const content = isDirectory.value
      ? { dir: 'true' }
      : { value: String(fields.get('value')).replaceAll('\r\n', '\n') }
    try {
      await putKey(session.cluster, key, { ...content, ...ttlOf(fields), prevExist: 'false' })
      location.hash = hrefOf('keys', namesOf(key))
      onClose()
    } catch (error) {
      problem.value = failureOf(error)
    }
  }
  return (
    <Dialog title="New key or directory" onClose={onClose}>
      <form onSubmit={submit}>
        <label>
          Path
          <input
            name="path"
            defaultValue={childOf(directory, '')}
            required
            autofocus
            autocomplete="off"
            spellcheck={false}
            ref={path}
          />
        </label>
        <fieldset class="choice">
          <legend class="offscreen">What to create</legend>
          {[false, true].map((one) => (
            <label class="check" key={`${one}`}>
              <input
                type="radio"
                name="kind"
                checked={isDirectory.value === one}
                onChange={() => {
                  isDirectory.value = one
                }}
              />
              {one ? 'Directory' : 'Key'}
            </label>
          ))}
        </fieldset>
        {!isDirectory.value && (
          <label>
            Value
            <textarea name="value" rows={5} spellcheck={false} />
          </label>
        )}
        <LifeFields />
        {problem.value !== '' && <Notice kind="bad">{problem.value}</Notice>}
        <DialogButtons {...SAVES}>Create</DialogButtons>
      </form>
    </Dialog>
  )
}
