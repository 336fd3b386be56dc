/** Deleting: a key only as the user saw it; a directory after its name was typed. */

import { useSignal } from '@preact/signals'
import { useEffect } from 'preact/hooks'
import { deleteKey, type Node } from '../../api/keys.ts'
import { failureOf, messageOf } from '../../api/messages.ts'
import { Dialog, DialogButtons } from '../../parts/dialog.tsx'
import { Masked } from '../../parts/masked.tsx'
import { Notice } from '../../parts/notice.tsx'
import { hrefOf } from '../../state.ts'
import { nameOf, namesOf, parentOf } from './paths.ts'
import type { KeysSession } from './session.ts'
import { countText, differences, readSubtree, type Subtree } from './subtree.ts'
import { deleteUnchanged, findKey } from './write.ts'

/** Characters of a new value that the question shows. */
const EXCERPT = 1000

export interface RemoveProps {
  readonly session: KeysSession
  readonly node: Node
  readonly onClose: () => void
}

export function RemoveDialog(props: RemoveProps) {
  return props.node.dir === true ? <RemoveDirectory {...props} /> : <RemoveKey {...props} />
}

function RemoveKey({ session, node, onClose }: RemoveProps) {
  const problem = useSignal('')
  /** As the user saw it last. */
  const seen = useSignal(node)
  const submit = async (event: SubmitEvent): Promise<void> => {
    event.preventDefault()
    try {
      const isDone = await deleteUnchanged(session.cluster, seen.value)
      const now = isDone ? undefined : await findKey(session.cluster, node.key)
      if (now === undefined) {
        leave(node.key, onClose)
        return
      }
      seen.value = now
      problem.value = 'Nothing was deleted: somebody changed this key first. Look at its new value, then decide again.'
    } catch (error) {
      problem.value = failureOf(error)
    }
  }
  return (
    <Dialog title="Delete this key?" onClose={onClose}>
      <form onSubmit={submit}>
        <code class="path">{node.key}</code>
        {problem.value !== '' && (
          <>
            <Notice kind="bad">{problem.value}</Notice>
            <Masked path={seen.value.key} values={[seen.value.value]}>
              <pre class="difference">{seen.value.value?.slice(0, EXCERPT)}</pre>
            </Masked>
          </>
        )}
        <DialogButtons class="danger">Delete</DialogButtons>
      </form>
    </Dialog>
  )
}

function RemoveDirectory({ session, node, onClose }: RemoveProps) {
  const subtree = useSignal<Subtree | undefined>(undefined)
  const problem = useSignal('')
  const typed = useSignal('')
  useEffect(() => {
    const end = new AbortController()
    readSubtree(session.cluster, node.key, end.signal).then(
      (read) => {
        subtree.value = read
      },
      (error: unknown) => {
        if (!end.signal.aborted) problem.value = messageOf(error)
      },
    )
    return () => end.abort()
  }, [])
  const name = nameOf(node.key)
  // A field takes no line feeds, and a name may have some.
  const isTyped = typed.value === name.replace(/[\r\n]/g, '')
  const submit = async (event: SubmitEvent): Promise<void> => {
    event.preventDefault()
    const before = subtree.value
    if (before === undefined) return
    try {
      // The API has no condition for a directory, so this looks again right before.
      const now = await readSubtree(session.cluster, node.key)
      const changed = differences(before.nodes, now.nodes)
      subtree.value = now
      if (changed.length > 0) {
        problem.value = `Nothing was deleted: ${changed[0]} changed meanwhile. Look at the new count, then decide again.`
        return
      }
      await deleteKey(session.cluster, node.key, { recursive: 'true', dir: 'true' })
      leave(node.key, onClose)
    } catch (error) {
      problem.value = failureOf(error)
    }
  }
  return (
    <Dialog title="Delete this directory?" onClose={onClose}>
      <form onSubmit={submit}>
        <code class="path">{node.key}</code>
        <p>
          {subtree.value === undefined ? 'Counting its keys…' : `${countText(subtree.value.nodes)} will be deleted.`}
          {subtree.value?.hasHidden === false && ' Its hidden keys are deleted too; only root can count them.'}
        </p>
        <label>
          To confirm, type its name:
          <code class="path">{name}</code>
          <input
            autofocus
            autocomplete="off"
            spellcheck={false}
            onInput={({ currentTarget }) => {
              typed.value = currentTarget.value
            }}
          />
        </label>
        {problem.value !== '' && <Notice kind="bad">{problem.value}</Notice>}
        <DialogButtons class="danger" disabled={!isTyped || subtree.value === undefined}>
          Delete
        </DialogButtons>
      </form>
    </Dialog>
  )
}

function leave(path: string, onClose: () => void): void {
  location.hash = hrefOf('keys', namesOf(parentOf(path)))
  onClose()
}
