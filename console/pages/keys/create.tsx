/** The dialog that creates a key or directory. It never overwrites an existing one. */

import { useSignal } from '@preact/signals'
import { useLayoutEffect, useRef, useState } from 'preact/hooks'
import { putKey } from '../../api/keys.ts'
import { describeWriteFailure } from '../../api/messages.ts'
import { Dialog, DialogButtons } from '../../parts/dialog.tsx'
import { Notice } from '../../parts/notice.tsx'
import { SAVE_SHORTCUT_PROPS } from '../../shortcuts.ts'
import { hrefOf } from '../../state.ts'
import { childOf, pathOf, segmentsOf, validatePath } from './paths.ts'
import type { KeysSession } from './session.ts'
import { KEEP_TTL, TtlFields, ttlOf } from './ttl.tsx'

export interface CreateProps {
  readonly session: KeysSession
  /** The directory with which the path field is prefilled. */
  readonly directory: string
  readonly onClose: () => void
}

export function CreateDialog({ session, directory, onClose }: CreateProps) {
  const errorMessage = useSignal('')
  const isDirectory = useSignal(false)
  const [ttl, setTtl] = useState(KEEP_TTL)
  const path = useRef<HTMLInputElement>(null)
  // Put the cursor after the directory, where the name is typed.
  useLayoutEffect(() => path.current?.setSelectionRange(-1, -1), [])
  const submit = async (event: SubmitEvent): Promise<void> => {
    event.preventDefault()
    const fields = new FormData(event.currentTarget as HTMLFormElement)
    const key = pathOf(segmentsOf(String(fields.get('path'))))
    errorMessage.value = validatePath(key) ?? ''
    if (errorMessage.value !== '') return
    const content = isDirectory.value
      ? { dir: 'true' }
      : { value: String(fields.get('value')).replaceAll('\r\n', '\n') }
    try {
      await putKey(session.cluster, key, { ...content, ...ttlOf(ttl), prevExist: 'false' })
      location.hash = hrefOf('keys', segmentsOf(key))
      onClose()
    } catch (error) {
      errorMessage.value = describeWriteFailure(error)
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
          {[false, true].map((isDirectoryOption) => (
            <label class="check" key={`${isDirectoryOption}`}>
              <input
                type="radio"
                name="kind"
                checked={isDirectory.value === isDirectoryOption}
                onChange={() => {
                  isDirectory.value = isDirectoryOption
                }}
              />
              {isDirectoryOption ? 'Directory' : 'Key'}
            </label>
          ))}
        </fieldset>
        {!isDirectory.value && (
          <label>
            Value
            <textarea name="value" rows={5} spellcheck={false} />
          </label>
        )}
        <TtlFields choice={ttl} hasTtl={false} onChange={setTtl} />
        {errorMessage.value !== '' && <Notice kind="bad">{errorMessage.value}</Notice>}
        <DialogButtons {...SAVE_SHORTCUT_PROPS}>Create</DialogButtons>
      </form>
    </Dialog>
  )
}
