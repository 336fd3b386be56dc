/** Small helpers that connect signals and requests to components. */
import type { Signal } from '@preact/signals'
import type { TargetedEvent } from 'preact'
import { useEffect } from 'preact/hooks'

/** An effect whose signal is aborted when an input changes or the component goes away. */
export function useAbortable(work: (signal: AbortSignal) => unknown, inputs: readonly unknown[]): void {
  useEffect(() => {
    const abortController = new AbortController()
    void work(abortController.signal)
    return () => abortController.abort()
  }, inputs)
}

/** Makes the browser ask before it reloads or closes a tab that holds unfinished work. */
export function useUnloadGuard(hasWork: boolean): void {
  useAbortable(
    (signal) => hasWork && addEventListener('beforeunload', (event) => event.preventDefault(), { signal }),
    [hasWork],
  )
}

/** An event handler that sets a signal. */
export function setting<T>(target: Signal<T>, value: T): () => void {
  return () => {
    target.value = value
  }
}

/** The props of a text field whose text is in a signal. */
export function boundTo(text: Signal<string>) {
  const onInput = ({ currentTarget }: TargetedEvent<HTMLInputElement>): void => {
    text.value = currentTarget.value
  }
  return { value: text.value, onInput }
}

/** The props of a field for a name or a path, which the browser must not complete or correct. */
export const VERBATIM = { autocomplete: 'off', autocapitalize: 'none', spellcheck: false } as const

export function toggled<T>(items: ReadonlySet<T>, item: T): ReadonlySet<T> {
  const next = new Set(items)
  if (!next.delete(item)) next.add(item)
  return next
}
