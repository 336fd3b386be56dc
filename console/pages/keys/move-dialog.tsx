/** Where to move a key or a directory, and what came of it. */
import { useSignal } from '@preact/signals'
import type { Node } from '../../api/keys.ts'
import { failureOf } from '../../api/messages.ts'
import { Dialog } from '../../parts/dialog.tsx'
import { Notice } from '../../parts/notice.tsx'
import { hrefOf } from '../../state.ts'
import { type Moved, move } from './move.ts'
import { faultOf, isBelow, namesOf, pathOf } from './paths.ts'
import type { KeysSession } from './session.ts'
import { plural } from './subtree.ts'

export interface MoveProps {
  readonly session: KeysSession
  readonly node: Node
  readonly onClose: () => void
}

export function MoveDialog({ session, node, onClose }: MoveProps) {
  const problem = useSignal('')
  const done = useSignal<number | undefined>(undefined)
  const moved = useSignal<Moved | undefined>(undefined)
  const submit = async (event: SubmitEvent): Promise<void> => {
    event.preventDefault()
    const to = pathOf(namesOf(String(new FormData(event.currentTarget as HTMLFormElement).get('to'))))
    problem.value = to === node.key ? 'That is the current path. Type another one.' : (faultOf(to) ?? '')
    if (isBelow(node.key, to)) problem.value = 'A directory cannot be moved into itself. Type another path.'
    if (problem.value !== '') return
    done.value = 0
    try {
      const outcome = await move(session.cluster, node, to, (part) => {
        done.value = part
      })
      location.hash = hrefOf('keys', namesOf(to))
      if (outcome.kept.length === 0) onClose()
      else moved.value = outcome
    } catch (error) {
      const isPartial = (done.value ?? 0) > 0
      problem.value = failureOf(error, isPartial)
    } finally {
      done.value = undefined
    }
  }
  const outcome = moved.value
  if (outcome !== undefined) {
    return (
      <Dialog title="Partly moved" onClose={onClose}>
        <p>
          {plural(outcome.count, 'entry is', 'entries are')} at the new path. These changed during the move or are not
          empty, so they also remain at the old path:
        </p>
        <ul class="kept">
          {outcome.kept.slice(0, 20).map((path) => (
            <li key={path}>
              <a href={hrefOf('keys', namesOf(path))} onClick={onClose}>
                {path}
              </a>
            </li>
          ))}
        </ul>
        {outcome.kept.length > 20 && <p>And {(outcome.kept.length - 20).toLocaleString('en')} more.</p>}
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
        {problem.value !== '' && <Notice kind="bad">{problem.value}</Notice>}
        {done.value !== undefined && <progress value={done.value} aria-label="Moved so far" />}
        <div class="buttons">
          <button type="button" onClick={onClose} disabled={done.value !== undefined}>
            Cancel
          </button>
          <button type="submit" class="main" disabled={done.value !== undefined}>
            Move
          </button>
        </div>
      </form>
    </Dialog>
  )
}
