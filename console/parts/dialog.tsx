/** A modal dialog built on the native dialog element, which traps the focus and closes on Escape. */
import type { ButtonHTMLAttributes, ComponentChildren } from 'preact'
import { useId, useLayoutEffect, useRef } from 'preact/hooks'

export interface DialogProps {
  readonly title: string
  /** Called when the dialog has closed for any reason. */
  readonly onClose: () => void
  /** Keeps the dialog open, because its work must not go on unseen. */
  readonly isBusy?: boolean
  readonly children: ComponentChildren
}

export function Dialog({ title, onClose, isBusy = false, children }: DialogProps) {
  const dialog = useRef<HTMLDialogElement>(null)
  const titleId = useId()
  useLayoutEffect(() => dialog.current?.showModal(), [])
  // A browser without `closedby` closes on Escape all the same, so a busy dialog is opened again.
  const onClosed = (): void => (isBusy ? dialog.current?.showModal() : onClose())
  return (
    <dialog ref={dialog} aria-labelledby={titleId} closedby={isBusy ? 'none' : undefined} onClose={onClosed}>
      <h2 id={titleId}>{title}</h2>
      {children}
    </dialog>
  )
}

/** Whether the user is working in a dialog of the page. */
export function isDialogOpen(): boolean {
  return document.querySelector('main dialog[open]') !== null
}

/** Closes the enclosing dialog through the DOM, which restores the previous focus. */
export function closeDialog(within: Element): void {
  within.closest('dialog')?.close()
}

/** The footer of a dialog, with Cancel and the submit button. The props go to the submit button. */
export function DialogButtons(props: ButtonHTMLAttributes<HTMLButtonElement>) {
  return (
    <div class="buttons">
      <button type="button" onClick={({ currentTarget }) => closeDialog(currentTarget)}>
        Cancel
      </button>
      <button type="submit" class="main" {...props} />
    </div>
  )
}
