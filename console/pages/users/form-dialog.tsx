/** A form dialog that submits a change. It closes on success, and stays open with an error message on failure. */

import { useSignal } from '@preact/signals'
import type { ComponentChildren } from 'preact'
import { AUTH_NAMES } from '../../../src/api.ts'
import { describeWriteFailure } from '../../api/messages.ts'
import { closeDialog, Dialog, DialogButtons } from '../../parts/dialog.tsx'
import { Notice } from '../../parts/notice.tsx'
import { SAVE_SHORTCUT_PROPS } from '../../shortcuts.ts'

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
      <form class="people-form" onSubmit={send}>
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

export interface NewPasswordProps {
  readonly label: string
  readonly isRequired: boolean
  /** The user name for the browser's password manager. Omit it if the name is typed in the same form. */
  readonly userName?: string
}

/** The fields `password` and `again` for entering a new password twice, since a typo would lock the user out. */
export function NewPasswordFields({ label, isRequired, userName }: NewPasswordProps) {
  return (
    <>
      {userName !== undefined && <input hidden autocomplete="username" value={userName} readOnly />}
      <label>
        {label} <input name="password" type="password" autocomplete="new-password" required={isRequired} />
      </label>
      <label>
        Repeat password <input name="again" type="password" autocomplete="new-password" required={isRequired} />
      </label>
    </>
  )
}

/** @throws Error if the API cannot take this name. */
export function readName(fields: FormData, kind: keyof typeof AUTH_NAMES): string {
  const name = String(fields.get('name')).trim()
  const { pattern, rule } = AUTH_NAMES[kind]
  if (!new RegExp(pattern, 'u').test(name)) throw new Error(`A name ${rule}. It cannot be “.” or “..”.`)
  return name
}

/** @returns The new password, or an empty string if none was typed. @throws Error when the two fields differ. */
export function readPassword(fields: FormData): string {
  const password = String(fields.get('password') ?? '')
  if (password !== String(fields.get('again') ?? '')) throw new Error('The two passwords differ.')
  return password
}
