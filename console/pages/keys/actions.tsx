/** The action buttons for the selected key or directory, and the dialogs that they open. */

import { useSignal } from '@preact/signals'
import { parentOf } from '../../../src/document/node.ts'
import type { KeyNode } from '../../api/keys.ts'
import { describeError } from '../../api/messages.ts'
import { setting } from '../../parts/hooks.ts'
import { mayWrite, mayWriteBelow } from '../../permissions.ts'
import { copyText, curlCommand, download } from './copy.ts'
import { CreateDialog } from './create.tsx'
import { exportDirectory } from './export-file.ts'
import { ImportDialog } from './import-dialog.tsx'
import { MoveDialog } from './move-dialog.tsx'
import { baseNameOf } from './paths.ts'
import { RemoveDialog } from './remove.tsx'
import type { DialogRequest, KeysSession } from './session.ts'
import { describeCounts } from './subtree.ts'

const HIDDEN_KEYS_WARNING =
  'Hidden keys, whose names begin with “_”, may be missing: muster lists them only for the roles root and backup, and etcd for nobody.'

export function Actions({ session, node }: { readonly session: KeysSession; readonly node: KeyNode }) {
  const statusText = useSignal('')
  const isDirectory = node.dir === true
  const openDialog = (kind: DialogRequest['kind']) => setting(session.dialog, { kind, node })
  const runAndReport = (work: () => Promise<string>) => async () => {
    statusText.value = await work().catch(describeError)
  }
  const copy = (text: () => string, report: string) => runAndReport(() => copyText(text()).then(() => report))
  const exportFile = async (): Promise<string> => {
    const { text, nodes, includesHiddenKeys } = await exportDirectory(session.cluster, node.key)
    download(`${baseNameOf(node.key).replaceAll('/', 'keys')}.jsonl`, text, 'application/x-ndjson')
    return `Exported ${describeCounts(nodes)}. ${includesHiddenKeys ? '' : HIDDEN_KEYS_WARNING}`
  }
  const canCreate = mayWriteBelow(isDirectory ? node.key : parentOf(node.key))
  return (
    <div class="bar">
      {canCreate && (
        <button type="button" onClick={openDialog('create')}>
          New…
        </button>
      )}
      {mayWrite(node.key, isDirectory) && node.key !== '/' && (
        <>
          <button type="button" onClick={openDialog('move')}>
            Move…
          </button>
          <button type="button" class="danger" onClick={openDialog('remove')}>
            Delete…
          </button>
        </>
      )}
      {isDirectory && (
        <button type="button" onClick={runAndReport(exportFile)}>
          Export
        </button>
      )}
      {isDirectory && canCreate && (
        <button type="button" onClick={openDialog('import')}>
          Import…
        </button>
      )}
      <button type="button" class="plain" onClick={copy(() => node.key, 'Path copied.')}>
        Copy path
      </button>
      <button
        type="button"
        class="plain"
        onClick={copy(() => curlCommand(session.cluster, node.key), 'curl command copied.')}
      >
        Copy as curl
      </button>
      <span class="quiet" role="status">
        {statusText.value}
      </span>
    </div>
  )
}

/** Renders the open dialog, if any. It stays open when its key disappears, as happens during a move or a delete. */
export function ActionDialog({ session }: { readonly session: KeysSession }) {
  const dialog = session.dialog.value
  if (dialog === undefined) return null
  const { kind, node } = dialog
  const directory = node.dir === true ? node.key : parentOf(node.key)
  const Chosen = { create: CreateDialog, move: MoveDialog, remove: RemoveDialog, import: ImportDialog }[kind]
  return <Chosen session={session} node={node} directory={directory} onClose={setting(session.dialog, undefined)} />
}
