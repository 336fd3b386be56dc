/** A form dialog that submits a change. It closes on success, and stays open with an error message on failure. */

import { useSignal } from '@preact/signals'
import type { ComponentChildren } from 'preact'
import { describeWriteFailure } from '../api/messages.ts'
import { SAVE_SHORTCUT_PROPS } from '../shortcuts.ts'
import { closeDialog, Dialog, DialogButtons } from './dialog.tsx'
import { Notice } from './notice.tsx'

export interface FormDialogProps {
  readonly title: string
  /** The label of the submit button. */
  readonly submitLabel: string
  readonly isDangerous?: boolean
  /** Applies the change. An error that it throws is shown in the dialog. */
  readonly submit: (fields: FormData) => Promise<void>
  /** Called when the dialog has closed. */
  readonly onClose: () => void
  readonly children: ComponentChildren
}

export function FormDialog({ title, submitLabel, isDangerous = false, submit, onClose, children }: FormDialogProps) {
  const errorMessage = useSignal('')
  const isBusy = useSignal(false)
  const send = async (event: SubmitEvent): Promise<void> => {
    event.preventDefault()
    const form = event.currentTarget as HTMLFormElement
    if (isBusy.value) return
    isBusy.value = true
    errorMessage.value = ''
    try {
      await submit(new FormData(form))
      closeDialog(form)
    } catch (error) {
      errorMessage.value = describeWriteFailure(error)
    } finally {
      isBusy.value = false
    }
  }
  return (
    <Dialog title={title} onClose={onClose}>
      <form onSubmit={send}>
        {children}
        {errorMessage.value !== '' && <Notice kind="bad">{errorMessage.value}</Notice>}
        <DialogButtons
          class={isDangerous ? 'danger' : 'main'}
          disabled={isBusy.value}
          {...(submitLabel === 'Save' || submitLabel === 'Create' ? SAVE_SHORTCUT_PROPS : {})}
        >
          {submitLabel}
        </DialogButtons>
      </form>
    </Dialog>
  )
}
