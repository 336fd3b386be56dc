/** The dialog that moves a key or directory and shows the result. */
import { useSignal } from '@preact/signals'
import type { KeyNode } from '../../api/keys.ts'
import { describeWriteFailure } from '../../api/messages.ts'
import { Dialog } from '../../parts/dialog.tsx'
import { Notice } from '../../parts/notice.tsx'
import { hrefOf } from '../../state.ts'
import { type MoveResult, move } from './move.ts'
import { isBelow, pathOf, segmentsOf, validatePath } from './paths.ts'
import type { KeysSession } from './session.ts'
import { plural } from './subtree.ts'

export interface MoveProps {
  readonly session: KeysSession
  readonly node: KeyNode
  readonly onClose: () => void
}

export function MoveDialog({ session, node, onClose }: MoveProps) {
  const errorMessage = useSignal('')
  const progress = useSignal<number | undefined>(undefined)
  const partialResult = useSignal<MoveResult | undefined>(undefined)
  const submit = async (event: SubmitEvent): Promise<void> => {
    event.preventDefault()
    const to = pathOf(segmentsOf(String(new FormData(event.currentTarget as HTMLFormElement).get('to'))))
    errorMessage.value = to === node.key ? 'That is the current path. Type another one.' : (validatePath(to) ?? '')
    if (isBelow(node.key, to)) errorMessage.value = 'A directory cannot be moved into itself. Type another path.'
    if (errorMessage.value !== '') return
    progress.value = 0
    try {
      const outcome = await move(session.cluster, node, to, (fraction) => {
        progress.value = fraction
      })
      location.hash = hrefOf('keys', segmentsOf(to))
      if (outcome.leftBehind.length === 0) onClose()
      else partialResult.value = outcome
    } catch (error) {
      const isPartial = (progress.value ?? 0) > 0
      errorMessage.value = describeWriteFailure(error, isPartial)
    } finally {
      progress.value = undefined
    }
  }
  const outcome = partialResult.value
  if (outcome !== undefined) {
    return (
      <Dialog title="Partly moved" onClose={onClose}>
        <p>
          {plural(outcome.count, 'entry is', 'entries are')} at the new path. These changed during the move or are not
          empty, so they also remain at the old path:
        </p>
        <ul class="kept">
          {outcome.leftBehind.slice(0, 20).map((path) => (
            <li key={path}>
              <a href={hrefOf('keys', segmentsOf(path))} onClick={onClose}>
                {path}
              </a>
            </li>
          ))}
        </ul>
        {outcome.leftBehind.length > 20 && <p>And {(outcome.leftBehind.length - 20).toLocaleString('en')} more.</p>}
        <div class="buttons">
          <button type="button" onClick={onClose}>
            Close
          </button>
        </div>
      </Dialog>
    )
  }
  return (
    <Dialog title={node.dir === true ? 'Move this directory' : 'Move this key'} onClose={onClose}>
      <form onSubmit={submit}>
        <label>
          New path
          <input name="to" defaultValue={node.key} required autofocus autocomplete="off" spellcheck={false} />
        </label>
        <p class="quiet">
          The move is one transaction. On etcd, or for a large or busy directory, keys are copied and then deleted.
        </p>
        {errorMessage.value !== '' && <Notice kind="bad">{errorMessage.value}</Notice>}
        {progress.value !== undefined && <progress value={progress.value} aria-label="Moved so far" />}
        <div class="buttons">
          <button type="button" onClick={onClose} disabled={progress.value !== undefined}>
            Cancel
          </button>
          <button type="submit" class="main" disabled={progress.value !== undefined}>
            Move
          </button>
        </div>
      </form>
    </Dialog>
  )
}
