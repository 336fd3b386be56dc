/** Reading keys from a file into the open directory. */

import { useSignal } from '@preact/signals'
import { failureOf, messageOf } from '../../api/messages.ts'
import { Dialog, DialogButtons } from '../../parts/dialog.tsx'
import { Notice } from '../../parts/notice.tsx'
import type { KeysSession } from './session.ts'
import { plural } from './subtree.ts'
import { type Imported, importLines, type Line, PartlyImported, readFile } from './transfer.ts'

export interface ImportProps {
  readonly session: KeysSession
  readonly directory: string
  readonly onClose: () => void
}

export function ImportDialog({ session, directory, onClose }: ImportProps) {
  const lines = useSignal<readonly Line[]>([])
  const problem = useSignal('')
  const outcome = useSignal<Imported | undefined>(undefined)
  const isBusy = useSignal(false)
  const choose = async (file: File | undefined): Promise<void> => {
    lines.value = []
    problem.value = ''
    if (file === undefined) return
    try {
      lines.value = readFile(directory, await file.text())
      if (lines.value.length === 0) problem.value = 'There is no key in this file. Choose another.'
    } catch (error) {
      problem.value = error instanceof SyntaxError ? `This file is not JSON: ${error.message}` : messageOf(error)
    }
  }
  const submit = async (event: SubmitEvent): Promise<void> => {
    event.preventDefault()
    const replaces = new FormData(event.currentTarget as HTMLFormElement).has('replaces')
    isBusy.value = true
    problem.value = ''
    try {
      outcome.value = await importLines(session.cluster, lines.value, replaces)
    } catch (error) {
      const isPartial = error instanceof PartlyImported
      problem.value = `${failureOf(isPartial ? error.cause : error, isPartial)} It is safe to import the same file again.`
    } finally {
      isBusy.value = false
    }
  }
  if (outcome.value !== undefined) return <Outcome {...outcome.value} onClose={onClose} />
  return (
    <Dialog title={`Import into ${directory}`} onClose={onClose}>
      <form onSubmit={submit}>
        <label>
          JSON file, in the format of Export
          <input
            type="file"
            accept=".json,application/json"
            required
            onChange={({ currentTarget }) => choose(currentTarget.files?.[0])}
          />
        </label>
        <label class="check">
          <input type="checkbox" name="replaces" />
          Replace values that differ
        </label>
        {problem.value !== '' && <Notice kind="bad">{problem.value}</Notice>}
        <DialogButtons disabled={lines.value.length === 0 || isBusy.value}>
          {lines.value.length === 0 ? 'Import' : `Import ${plural(lines.value.length, 'key', 'keys')}`}
        </DialogButtons>
      </form>
    </Dialog>
  )
}

function Outcome({ written, same, kept, onClose }: Imported & { readonly onClose: () => void }) {
  return (
    <Dialog title="Imported" onClose={onClose}>
      <p>
        {plural(written, 'key was', 'keys were')} written.{' '}
        {same > 0 && `${same.toLocaleString('en')} had that value already.`}
      </p>
      {kept.length > 0 && (
        <>
          <p>
            {plural(kept.length, 'key has a different value and was', 'keys have different values and were')} skipped:
          </p>
          <ul class="kept">
            {kept.slice(0, 20).map((key) => (
              <li key={key}>
                <code>{key}</code>
              </li>
            ))}
          </ul>
        </>
      )}
      <div class="buttons">
        <button type="button" class="main" onClick={onClose}>
          Close
        </button>
      </div>
    </Dialog>
  )
}
