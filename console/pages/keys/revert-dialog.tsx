/** The list of what a revert would change, and the dialog that shows it and then applies the revert. */

import { useSignal } from '@preact/signals'
import { useEffect } from 'preact/hooks'
import type { PlannedChange } from '../../../src/client/keys/changes.ts'
import { isShapeKey } from '../../../src/document/shape.ts'
import { HttpApiError } from '../../api/http.ts'
import { describeWriteFailure, V2ErrorCode } from '../../api/messages.ts'
import { Dialog, DialogButtons } from '../../parts/dialog.tsx'
import { Masked } from '../../parts/masked.tsx'
import { Notice } from '../../parts/notice.tsx'
import { ValueDiff } from './diff.tsx'
import { plural } from './subtree.ts'

const SHOWN_MAX = 20

export interface RevertPlan {
  readonly changes: readonly PlannedChange[]
  readonly warnings?: readonly string[]
  commit(): Promise<void>
}

export interface RevertProps {
  readonly title: string
  readonly readPlan: () => Promise<RevertPlan>
  readonly onClose: () => void
}

export function RevertDialog({ title, readPlan, onClose }: RevertProps) {
  const plan = useSignal<RevertPlan | undefined>(undefined)
  const errorMessage = useSignal('')
  const isBusy = useSignal(false)
  const fail = (error: unknown): void => {
    isBusy.value = false
    errorMessage.value = isConflict(error) ? `Nothing was written: ${error.causeText}.` : describeWriteFailure(error)
  }
  const load = (): void => {
    plan.value = undefined
    readPlan().then((found) => {
      plan.value = found
    }, fail)
  }
  useEffect(load, [])
  const confirm = (): void => {
    isBusy.value = true
    plan.value?.commit().then(onClose, (error: unknown) => {
      fail(error)
      if (isConflict(error)) load()
    })
  }
  const count = withoutShapes(plan.value?.changes ?? []).length
  return (
    <Dialog title={title} onClose={onClose}>
      {plan.value && (
        <>
          <p>
            {count === 0
              ? 'There is nothing to take back.'
              : `This makes ${plural(count, 'change', 'changes')}, all at once:`}
          </p>
          <PlannedChanges plan={plan.value} />
        </>
      )}
      {errorMessage.value !== '' && <Notice kind="bad">{errorMessage.value}</Notice>}
      <DialogButtons type="button" onClick={confirm} disabled={count === 0 || isBusy.value}>
        Revert
      </DialogButtons>
    </Dialog>
  )
}

/** @param showsPast Shows what has happened to the keys, which is the opposite of what the revert does. */
export function PlannedChanges({ plan, showsPast }: { readonly plan: RevertPlan; readonly showsPast?: true }) {
  const changes = withoutShapes(plan.changes)
  const [ifNew, ifGone, ifChanged] = showsPast
    ? ['was added', 'was deleted', 'was changed']
    : ['is deleted', 'is recreated', 'gets its previous value']
  return (
    <>
      <ul class="differences" aria-label="Differences">
        {changes.slice(0, SHOWN_MAX).map(({ action, key, value, prevValue, dir }) => {
          const [before = '', after = ''] = showsPast ? [value, prevValue] : [prevValue, value]
          return (
            <li key={`${action} ${key}`}>
              <code>{key}</code> {action === 'delete' ? ifNew : prevValue === undefined ? ifGone : ifChanged}
              {dir !== true && (
                <Masked path={key} values={[before, after]}>
                  <ValueDiff before={before} after={after} />
                </Masked>
              )}
            </li>
          )
        })}
        {changes.length > SHOWN_MAX && <li>And {(changes.length - SHOWN_MAX).toLocaleString('en')} more.</li>}
      </ul>
      {plan.warnings?.map((warning) => (
        <Notice key={warning} kind="warn">
          Note that {warning}.
        </Notice>
      ))}
    </>
  )
}

/** Omits the hidden keys in which `muster apply` records a document's structure, unless nothing else changes. */
function withoutShapes(changes: readonly PlannedChange[]): readonly PlannedChange[] {
  const visible = changes.filter(({ key }) => !isShapeKey(key))
  return visible.length > 0 ? visible : changes
}

function isConflict(error: unknown): error is HttpApiError {
  return error instanceof HttpApiError && error.code === V2ErrorCode.compareFailed
}
