/**
 * The delete dialogs. A key is deleted only if it has not changed since it was shown. A directory is deleted only after the user has typed
 * its name.
 */

import { useSignal } from '@preact/signals'
import { useEffect } from 'preact/hooks'
import { deleteKey, type KeyNode } from '../../api/keys.ts'
import { describeError, describeWriteFailure } from '../../api/messages.ts'
import { Dialog, DialogButtons } from '../../parts/dialog.tsx'
import { Masked } from '../../parts/masked.tsx'
import { Notice } from '../../parts/notice.tsx'
import { hrefOf } from '../../state.ts'
import { baseNameOf, parentOf, segmentsOf } from './paths.ts'
import type { KeysSession } from './session.ts'
import { changedKeys, describeCounts, readSubtree, type SubtreeListing } from './subtree.ts'
import { deleteUnchanged, findKey } from './write.ts'

/** How much of a changed value the dialog shows. */
const EXCERPT_CHARS = 1000

export interface RemoveProps {
  readonly session: KeysSession
  readonly node: KeyNode
  readonly onClose: () => void
}

export function RemoveDialog(props: RemoveProps) {
  return props.node.dir === true ? <RemoveDirectory {...props} /> : <RemoveKey {...props} />
}

function RemoveKey({ session, node, onClose }: RemoveProps) {
  const errorMessage = useSignal('')
  /** The version of the key that was last shown to the user. */
  const shownNode = useSignal(node)
  const submit = async (event: SubmitEvent): Promise<void> => {
    event.preventDefault()
    try {
      const isDeleted = await deleteUnchanged(session.cluster, shownNode.value)
      const current = isDeleted ? undefined : await findKey(session.cluster, node.key)
      if (current === undefined) {
        goToParent(node.key, onClose)
        return
      }
      shownNode.value = current
      errorMessage.value =
        'Nothing was deleted: somebody changed this key first. Look at its new value, then decide again.'
    } catch (error) {
      errorMessage.value = describeWriteFailure(error)
    }
  }
  return (
    <Dialog title="Delete this key?" onClose={onClose}>
      <form onSubmit={submit}>
        <code class="path">{node.key}</code>
        {errorMessage.value !== '' && (
          <>
            <Notice kind="bad">{errorMessage.value}</Notice>
            <Masked path={shownNode.value.key} values={[shownNode.value.value]}>
              <pre class="difference">{shownNode.value.value?.slice(0, EXCERPT_CHARS)}</pre>
            </Masked>
          </>
        )}
        <DialogButtons class="danger">Delete</DialogButtons>
      </form>
    </Dialog>
  )
}

function RemoveDirectory({ session, node, onClose }: RemoveProps) {
  const subtree = useSignal<SubtreeListing | undefined>(undefined)
  const errorMessage = useSignal('')
  const typedName = useSignal('')
  useEffect(() => {
    const abortController = new AbortController()
    readSubtree(session.cluster, node.key, abortController.signal).then(
      (read) => {
        subtree.value = read
      },
      (error: unknown) => {
        if (!abortController.signal.aborted) errorMessage.value = describeError(error)
      },
    )
    return () => abortController.abort()
  }, [])
  const name = baseNameOf(node.key)
  // An input field cannot contain line breaks, but a name can.
  const isConfirmed = typedName.value === name.replace(/[\r\n]/g, '')
  const submit = async (event: SubmitEvent): Promise<void> => {
    event.preventDefault()
    const before = subtree.value
    if (before === undefined) return
    try {
      // The API has no conditional delete for a directory, so read it again immediately before deleting.
      const current = await readSubtree(session.cluster, node.key)
      const changed = changedKeys(before.nodes, current.nodes)
      subtree.value = current
      if (changed.length > 0) {
        errorMessage.value = `Nothing was deleted: ${changed[0]} changed meanwhile. Look at the new count, then decide again.`
        return
      }
      await deleteKey(session.cluster, node.key, { recursive: 'true', dir: 'true' })
      goToParent(node.key, onClose)
    } catch (error) {
      errorMessage.value = describeWriteFailure(error)
    }
  }
  return (
    <Dialog title="Delete this directory?" onClose={onClose}>
      <form onSubmit={submit}>
        <code class="path">{node.key}</code>
        <p>
          {subtree.value === undefined
            ? 'Counting its keys…'
            : `${describeCounts(subtree.value.nodes)} will be deleted.`}
          {subtree.value?.includesHiddenKeys === false && ' Its hidden keys are deleted too; only root can count them.'}
        </p>
        <label>
          To confirm, type its name:
          <code class="path">{name}</code>
          <input
            autofocus
            autocomplete="off"
            spellcheck={false}
            onInput={({ currentTarget }) => {
              typedName.value = currentTarget.value
            }}
          />
        </label>
        {errorMessage.value !== '' && <Notice kind="bad">{errorMessage.value}</Notice>}
        <DialogButtons class="danger" disabled={!isConfirmed || subtree.value === undefined}>
          Delete
        </DialogButtons>
      </form>
    </Dialog>
  )
}

function goToParent(path: string, onClose: () => void): void {
  location.hash = hrefOf('keys', segmentsOf(parentOf(path)))
  onClose()
}
