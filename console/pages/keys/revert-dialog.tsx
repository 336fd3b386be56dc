/**
 * The dialog that previews a revert and applies it. The preview omits shape keys (hidden keys in which `muster apply` records a document's
 * structure), unless nothing else changes.
 */

import { useSignal } from '@preact/signals'
import { useEffect } from 'preact/hooks'
import { isShapeKey } from '../../../src/document/shape.ts'
import { planRevert, type RevertChange, revert } from '../../api/changes.ts'
import { type ClusterTarget, HttpApiError } from '../../api/http.ts'
import { describeWriteFailure, V2ErrorCode } from '../../api/messages.ts'
import { Dialog, DialogButtons } from '../../parts/dialog.tsx'
import { Masked } from '../../parts/masked.tsx'
import { Notice } from '../../parts/notice.tsx'
import { ValueDiff } from './diff.tsx'
import { plural } from './subtree.ts'

const SHOWN_MAX = 20

export interface RevertProps {
  readonly cluster: ClusterTarget
  readonly index: number
  readonly onClose: () => void
}

export function RevertDialog({ cluster, index, onClose }: RevertProps) {
  const plan = useSignal<readonly RevertChange[] | undefined>(undefined)
  const errorMessage = useSignal('')
  const isBusy = useSignal(false)
  const fail = (error: unknown): void => {
    isBusy.value = false
    const isConflict = error instanceof HttpApiError && error.code === V2ErrorCode.compareFailed
    errorMessage.value = isConflict ? `Nothing was written: ${error.causeText}.` : describeWriteFailure(error)
  }
  useEffect(() => {
    planRevert(cluster, index).then((changes) => {
      const visibleChanges = changes.filter(({ key }) => !isShapeKey(key))
      plan.value = visibleChanges.length > 0 ? visibleChanges : changes
    }, fail)
  }, [index])
  const confirm = (): void => {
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
                <ValueDiff before={prevValue ?? ''} after={value ?? ''} />
              </Masked>
            )}
          </li>
        ))}
      </ul>
      {changes.length > SHOWN_MAX && <p>And {(changes.length - SHOWN_MAX).toLocaleString('en')} more.</p>}
      {errorMessage.value !== '' && <Notice kind="bad">{errorMessage.value}</Notice>}
      <DialogButtons type="button" onClick={confirm} disabled={changes.length === 0 || isBusy.value}>
        Revert
      </DialogButtons>
    </Dialog>
  )
}
