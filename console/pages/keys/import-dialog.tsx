/** The dialog that imports keys from a file into the selected directory. */

import { useSignal } from '@preact/signals'
import { describeError, describeWriteFailure } from '../../api/messages.ts'
import { Dialog, DialogButtons } from '../../parts/dialog.tsx'
import { Notice } from '../../parts/notice.tsx'
import { type ImportItem, importItems, type KeyImportResult, PartialImportError, parseImport } from './import-export.ts'
import type { KeysSession } from './session.ts'
import { plural } from './subtree.ts'

export interface ImportProps {
  readonly session: KeysSession
  readonly directory: string
  readonly onClose: () => void
}

export function ImportDialog({ session, directory, onClose }: ImportProps) {
  const items = useSignal<readonly ImportItem[]>([])
  const errorMessage = useSignal('')
  const outcome = useSignal<KeyImportResult | undefined>(undefined)
  const isBusy = useSignal(false)
  const choose = async (file: File | undefined): Promise<void> => {
    items.value = []
    errorMessage.value = ''
    if (file === undefined) return
    try {
      items.value = parseImport(directory, await file.text())
      if (items.value.length === 0) errorMessage.value = 'There is no key in this file. Choose another.'
    } catch (error) {
      errorMessage.value =
        error instanceof SyntaxError ? `This file is not JSON: ${error.message}` : describeError(error)
    }
  }
  const submit = async (event: SubmitEvent): Promise<void> => {
    event.preventDefault()
    const shouldOverwrite = new FormData(event.currentTarget as HTMLFormElement).has('replaces')
    isBusy.value = true
    errorMessage.value = ''
    try {
      outcome.value = await importItems(session.cluster, items.value, shouldOverwrite)
    } catch (error) {
      const isPartial = error instanceof PartialImportError
      errorMessage.value = `${describeWriteFailure(isPartial ? error.cause : error, isPartial)} It is safe to import the same file again.`
    } finally {
      isBusy.value = false
    }
  }
  if (outcome.value !== undefined) return <ImportResultDialog {...outcome.value} onClose={onClose} />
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
        {errorMessage.value !== '' && <Notice kind="bad">{errorMessage.value}</Notice>}
        <DialogButtons disabled={items.value.length === 0 || isBusy.value}>
          {items.value.length === 0 ? 'Import' : `Import ${plural(items.value.length, 'key', 'keys')}`}
        </DialogButtons>
      </form>
    </Dialog>
  )
}

function ImportResultDialog({
  written,
  unchanged,
  skipped,
  onClose,
}: KeyImportResult & { readonly onClose: () => void }) {
  return (
    <Dialog title="Imported" onClose={onClose}>
      <p>
        {plural(written, 'key was', 'keys were')} written.{' '}
        {unchanged > 0 && `${unchanged.toLocaleString('en')} had that value already.`}
      </p>
      {skipped.length > 0 && (
        <>
          <p>
            {plural(skipped.length, 'key has a different value and was', 'keys have different values and were')}{' '}
            skipped:
          </p>
          <ul class="kept">
            {skipped.slice(0, 20).map((key) => (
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
