/** A dialog that changes something: it stays open with a sentence while the cluster refuses, and closes when it is done. */

import { useSignal } from '@preact/signals'
import type { ComponentChildren } from 'preact'
import { failureOf } from '../../api/messages.ts'
import { closeDialog, Dialog, DialogButtons } from '../../parts/dialog.tsx'
import { Notice } from '../../parts/notice.tsx'
import { SAVES } from '../../shortcuts.ts'

export interface FormDialogProps {
  readonly title: string
  /** On the button that does it. */
  readonly action: string
  readonly isDanger?: boolean
  /** Does it. What it throws is shown. */
  readonly submit: (fields: FormData) => Promise<void>
  /** Called when it was closed. */
  readonly onClose: () => void
  readonly children: ComponentChildren
}

export function FormDialog({ title, action, isDanger = false, submit, onClose, children }: FormDialogProps) {
  const problem = useSignal('')
  const isBusy = useSignal(false)
  const send = async (event: SubmitEvent): Promise<void> => {
    event.preventDefault()
    const form = event.currentTarget as HTMLFormElement
    if (isBusy.value) return
    isBusy.value = true
    problem.value = ''
    try {
      await submit(new FormData(form))
      closeDialog(form)
    } catch (error) {
      problem.value = failureOf(error)
    } finally {
      isBusy.value = false
    }
  }
  return (
    <Dialog title={title} onClose={onClose}>
      <form class="people-form" onSubmit={send}>
        {children}
        {problem.value !== '' && <Notice kind="bad">{problem.value}</Notice>}
        <DialogButtons
          class={isDanger ? 'danger' : 'main'}
          disabled={isBusy.value}
          {...(action === 'Save' || action === 'Create' ? SAVES : {})}
        >
          {action}
        </DialogButtons>
      </form>
    </Dialog>
  )
}

export interface NewPasswordProps {
  readonly label: string
  readonly isRequired: boolean
  /** Whose it is, for the browser's store of passwords; undefined: that is typed in the same form. */
  readonly of?: string
}

/** A new password, twice: a slip of the finger would lock its user out. Its fields are `password` and `again`. */
export function NewPassword({ label, isRequired, of }: NewPasswordProps) {
  return (
    <>
      {of !== undefined && <input hidden autocomplete="username" value={of} readOnly />}
      <label>
        {label} <input name="password" type="password" autocomplete="new-password" required={isRequired} />
      </label>
      <label>
        Repeat password <input name="again" type="password" autocomplete="new-password" required={isRequired} />
      </label>
    </>
  )
}

/** @returns what was typed twice; empty: nothing. @throws Error when the two differ. */
export function passwordIn(fields: FormData): string {
  const password = String(fields.get('password') ?? '')
  if (password !== String(fields.get('again') ?? '')) throw new Error('The two passwords differ.')
  return password
}
