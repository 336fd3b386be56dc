/** Hides a value that looks like a secret until the user clicks Show. Until then the value is not in the DOM. */

import { useSignal } from '@preact/signals'
import type { ComponentChildren } from 'preact'
import { looksSecret, MASK } from '../secrets.ts'
import { setting } from './hooks.ts'

export interface MaskedProps {
  readonly path: string
  /** All values that `children` display. */
  readonly values: readonly (string | undefined)[]
  readonly children: ComponentChildren
}

export function Masked({ path, values, children }: MaskedProps) {
  /** Stored as a path, because the component may be reused for another key. */
  const revealedPath = useSignal<string | undefined>(undefined)
  if (revealedPath.value === path || !values.some((value) => looksSecret(path, value))) return <>{children}</>
  return (
    <p class="bar">
      <code aria-hidden="true">{MASK}</code>
      <span class="quiet">This looks like a secret.</span>
      <button type="button" onClick={setting(revealedPath, path)}>
        Show
      </button>
    </p>
  )
}
