/** A highlighted message: an error (`bad`), a warning (`warn`) or a success (`good`). */
import type { ComponentChildren } from 'preact'

export function Notice({
  kind,
  children,
}: {
  readonly kind: 'bad' | 'warn' | 'good'
  readonly children: ComponentChildren
}) {
  return (
    <div class={`notice ${kind}`} role={kind === 'bad' ? 'alert' : 'status'}>
      {children}
    </div>
  )
}
