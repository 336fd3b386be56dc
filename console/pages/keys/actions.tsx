/** The buttons of the open key or directory, and the questions that some of them ask. */
import { useSignal } from '@preact/signals'
import type { Node } from '../../api/keys.ts'
import { messageOf } from '../../api/messages.ts'
import { mayWrite, mayWriteBelow } from '../../me.ts'
import { copyText, curlLine, download } from './copy.ts'
import { CreateDialog } from './create.tsx'
import { ImportDialog } from './import-dialog.tsx'
import { MoveDialog } from './move-dialog.tsx'
import { nameOf, parentOf } from './paths.ts'
import { RemoveDialog } from './remove.tsx'
import type { KeysSession, Question } from './session.ts'
import { readSubtree } from './subtree.ts'
import { writeFile } from './transfer.ts'

export function Actions({ session, node }: { readonly session: KeysSession; readonly node: Node }) {
  const said = useSignal('')
  const isDirectory = node.dir === true
  const ask = (kind: Question['kind']) => () => {
    session.question.value = { kind, node }
  }
  const doAndSay = (work: () => Promise<void>, done: string) => () => {
    work().then(
      () => {
        said.value = done
      },
      (error: unknown) => {
        said.value = messageOf(error)
      },
    )
  }
  const exportFile = async (): Promise<void> => {
    const { nodes } = await readSubtree(session.cluster, node.key)
    download(`${nameOf(node.key).replaceAll('/', 'keys')}.json`, writeFile(node.key, nodes), 'application/json')
  }
  const canCreate = mayWriteBelow(isDirectory ? node.key : parentOf(node.key))
  return (
    <div class="bar">
      {canCreate && (
        <button type="button" onClick={ask('create')}>
          New…
        </button>
      )}
      {mayWrite(node.key, isDirectory) && node.key !== '/' && (
        <>
          <button type="button" onClick={ask('move')}>
            Move…
          </button>
          <button type="button" class="danger" onClick={ask('remove')}>
            Delete…
          </button>
        </>
      )}
      {isDirectory && (
        <button type="button" onClick={doAndSay(exportFile, 'Exported.')}>
          Export
        </button>
      )}
      {isDirectory && canCreate && (
        <button type="button" onClick={ask('import')}>
          Import…
        </button>
      )}
      <button type="button" class="plain" onClick={doAndSay(() => copyText(node.key), 'Path copied.')}>
        Copy path
      </button>
      <button
        type="button"
        class="plain"
        onClick={doAndSay(() => copyText(curlLine(session.cluster, node.key)), 'curl command copied.')}
      >
        Copy as curl
      </button>
      <span class="quiet" role="status">
        {said.value}
      </span>
    </div>
  )
}

/** The one that is open. It stays when its key goes, which moving and deleting are about. */
export function Questions({ session }: { readonly session: KeysSession }) {
  const question = session.question.value
  if (question === undefined) return null
  const { kind, node } = question
  const onClose = (): void => {
    session.question.value = undefined
  }
  const directory = node.dir === true ? node.key : parentOf(node.key)
  if (kind === 'create') return <CreateDialog session={session} directory={directory} onClose={onClose} />
  if (kind === 'move') return <MoveDialog session={session} node={node} onClose={onClose} />
  if (kind === 'remove') return <RemoveDialog session={session} node={node} onClose={onClose} />
  return <ImportDialog session={session} directory={directory} onClose={onClose} />
}
