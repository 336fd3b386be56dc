/** A question or a form in front of the page, as the browser's own dialog: it keeps the focus, and Escape closes it. */
import type { ButtonHTMLAttributes, ComponentChildren } from 'preact'
import { useId, useLayoutEffect, useRef } from 'preact/hooks'

export interface DialogProps {
  readonly title: string
  /** Called when it was closed, however that was done. */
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

/** Closing through the browser gives the focus back to where it was. */
export function closeDialog(within: Element): void {
  within.closest('dialog')?.close()
}

/** The foot of a dialog: Cancel, and the button that acts. The props are those of the second. */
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
