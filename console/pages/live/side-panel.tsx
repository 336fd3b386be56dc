/** A panel beside a list, with details of the selected row. Escape closes it and restores the previous focus. */
import type { ComponentChildren } from 'preact'
import { useId, useLayoutEffect, useRef } from 'preact/hooks'

export interface SidePanelProps {
  readonly title: string
  readonly onClose: () => void
  readonly children: ComponentChildren
}

/** Pass a `key` that identifies the subject, so that the panel remounts and takes the focus when the subject changes. */
export function SidePanel({ title, onClose, children }: SidePanelProps) {
  const heading = useRef<HTMLHeadingElement>(null)
  const headingId = useId()
  useLayoutEffect(() => {
    const previousFocus = document.activeElement
    heading.current?.focus()
    // On a narrow screen the panel is below the list, so scroll to it.
    heading.current?.closest('section')?.scrollIntoView({ block: 'nearest' })
    return () => {
      if (previousFocus instanceof HTMLElement && previousFocus.isConnected) previousFocus.focus()
    }
  }, [])
  return (
    <section
      class="card side"
      aria-labelledby={headingId}
      onKeyDown={({ key }) => {
        if (key === 'Escape') onClose()
      }}
    >
      <header>
        <h2 id={headingId} ref={heading} tabIndex={-1}>
          {title}
        </h2>
        <button type="button" class="plain" onClick={onClose}>
          Close
        </button>
      </header>
      {children}
    </section>
  )
}
