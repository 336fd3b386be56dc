/** Makes the browser ask before it reloads or closes a tab that holds unsaved or unfinished work. */
import { useEffect } from 'preact/hooks'

export function useUnloadGuard(hasWork: boolean): void {
  useEffect(() => {
    const ask = (event: Event): void => event.preventDefault()
    if (hasWork) addEventListener('beforeunload', ask)
    return () => removeEventListener('beforeunload', ask)
  }, [hasWork])
}
