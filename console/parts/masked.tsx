/** Hides what looks like a secret until it is asked for. Until then it is not in the page at all. */
import { useSignal } from '@preact/signals'
import type { ComponentChildren } from 'preact'
import { looksSecret, MASK } from '../secrets.ts'

export interface MaskedProps {
  readonly path: string
  /** All that `children` show. */
  readonly values: readonly (string | undefined)[]
  readonly children: ComponentChildren
}

export function Masked({ path, values, children }: MaskedProps) {
  /** By path: the same place may come to show another key. */
  const shown = useSignal<string | undefined>(undefined)
  if (shown.value === path || !values.some((value) => looksSecret(path, value))) return <>{children}</>
  return (
    <p class="bar">
      <code aria-hidden="true">{MASK}</code>
      <span class="quiet">This looks like a secret.</span>
      <button
        type="button"
        onClick={() => {
          shown.value = path
        }}
      >
        Show
      </button>
    </p>
  )
}
