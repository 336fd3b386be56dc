/** Shows what taking a change back would do, and does it. */

import { useSignal } from '@preact/signals'
import { useEffect } from 'preact/hooks'
import { isShapeKey } from '../../../src/document/shape.ts'
import { type Planned, planRevert, revert } from '../../api/changes.ts'
import { ApiError, type Cluster } from '../../api/http.ts'
import { Code, failureOf } from '../../api/messages.ts'
import { Dialog, DialogButtons } from '../../parts/dialog.tsx'
import { Masked } from '../../parts/masked.tsx'
import { Notice } from '../../parts/notice.tsx'
import { Difference } from './differences.tsx'
import { plural } from './subtree.ts'

const SHOWN_MAX = 20

export interface RevertProps {
  readonly cluster: Cluster
  readonly index: number
  readonly onClose: () => void
}

export function RevertDialog({ cluster, index, onClose }: RevertProps) {
  const plan = useSignal<readonly Planned[] | undefined>(undefined)
  const problem = useSignal('')
  const isBusy = useSignal(false)
  const fail = (error: unknown): void => {
    isBusy.value = false
    const isConflict = error instanceof ApiError && error.code === Code.compareFailed
    problem.value = isConflict ? `Nothing was written: ${error.subject}.` : failureOf(error)
  }
  useEffect(() => {
    planRevert(cluster, index).then((changes) => {
      const ofKeys = changes.filter(({ key }) => !isShapeKey(key))
      plan.value = ofKeys.length > 0 ? ofKeys : changes
    }, fail)
  }, [index])
  const act = (): void => {
    isBusy.value = true
    revert(cluster, index).then(onClose, fail)
  }
  const changes = plan.value ?? []
  return (
    <Dialog title="Revert this change" onClose={onClose}>
      {changes.length > 0 && <p>This makes {plural(changes.length, 'change', 'changes')}, all at once:</p>}
      <ul class="kept">
        {changes.slice(0, SHOWN_MAX).map(({ action, key, value, prevValue, dir }) => (
          <li key={`${action} ${key}`}>
            <code>{key}</code>{' '}
            {action === 'delete' ? 'is deleted' : prevValue === undefined ? 'is recreated' : 'gets its previous value'}
            {dir !== true && (
              <Masked path={key} values={[prevValue, value]}>
                <Difference before={prevValue ?? ''} now={value ?? ''} />
              </Masked>
            )}
          </li>
        ))}
      </ul>
      {changes.length > SHOWN_MAX && <p>And {(changes.length - SHOWN_MAX).toLocaleString('en')} more.</p>}
      {problem.value !== '' && <Notice kind="bad">{problem.value}</Notice>}
      <DialogButtons type="button" onClick={act} disabled={changes.length === 0 || isBusy.value}>
        Revert
      </DialogButtons>
    </Dialog>
  )
}
