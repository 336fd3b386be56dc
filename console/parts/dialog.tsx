/** A modal dialog built on the native dialog element, which traps the focus and closes on Escape. */
import type { ButtonHTMLAttributes, ComponentChildren } from 'preact'
import { useId, useLayoutEffect, useRef } from 'preact/hooks'

export interface DialogProps {
  readonly title: string
  /** Called when the dialog has closed for any reason. */
  readonly onClose: () => void
  readonly children: ComponentChildren
}

export function Dialog({ title, onClose, children }: DialogProps) {
  const dialog = useRef<HTMLDialogElement>(null)
  const titleId = useId()
  useLayoutEffect(() => dialog.current?.showModal(), [])
  return (
    <dialog ref={dialog} aria-labelledby={titleId} onClose={onClose}>
      <h2 id={titleId}>{title}</h2>
      {children}
    </dialog>
  )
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
