/** The dialog that creates a key or directory. It never overwrites an existing one. */

import { useSignal } from '@preact/signals'
import { useLayoutEffect, useRef, useState } from 'preact/hooks'
import { joinKey } from '../../../src/document/node.ts'
import { putKey } from '../../api/keys.ts'
import { FormDialog } from '../../parts/form-dialog.tsx'
import { setting, VERBATIM } from '../../parts/hooks.ts'
import { hrefOf } from '../../state.ts'
import { pathOf, segmentsOf, validatePath } from './paths.ts'
import type { KeyDialogProps } from './session.ts'
import { KEEP_TTL, TtlFields, ttlOf } from './ttl.tsx'

export function CreateDialog({ session, directory, onClose }: KeyDialogProps) {
  const isDirectory = useSignal(false)
  const [ttl, setTtl] = useState(KEEP_TTL)
  const path = useRef<HTMLInputElement>(null)
  // Put the cursor after the directory, where the name is typed.
  useLayoutEffect(() => path.current?.setSelectionRange(-1, -1), [])
  const submit = async (fields: FormData): Promise<void> => {
    const key = pathOf(segmentsOf(String(fields.get('path'))))
    const problem = validatePath(key)
    if (problem !== undefined) throw new Error(problem)
    const content = isDirectory.value
      ? { dir: 'true' }
      : { value: String(fields.get('value')).replaceAll('\r\n', '\n') }
    await putKey(session.cluster, key, { ...content, ...ttlOf(ttl), prevExist: 'false' })
    location.hash = hrefOf('keys', segmentsOf(key))
  }
  return (
    <FormDialog title="New key or directory" submitLabel="Create" submit={submit} onClose={onClose}>
      <label>
        Path
        <input name="path" defaultValue={joinKey(directory, '')} required autofocus {...VERBATIM} ref={path} />
      </label>
      <fieldset class="choice">
        <legend class="offscreen">What to create</legend>
        {[false, true].map((isDirectoryOption) => (
          <label class="check" key={`${isDirectoryOption}`}>
            <input
              type="radio"
              name="kind"
              checked={isDirectory.value === isDirectoryOption}
              onChange={setting(isDirectory, isDirectoryOption)}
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
    </FormDialog>
  )
}
