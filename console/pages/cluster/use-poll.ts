/** A hook that keeps reading something from the selected cluster, for the parts of the Cluster page. */
import { useSignal } from '@preact/signals'
import { useEffect } from 'preact/hooks'
import { type ClusterTarget, HttpApiError } from '../../api/http.ts'
import { pollWhileVisible } from '../../api/polling.ts'
import { cluster, loginVersion } from '../../state.ts'

/** A hung member accepts requests and never answers them. */
const READ_MS_MAX = 8000

interface Polled<T> {
  /** The last result, which stays while reads fail. */
  readonly last?: { readonly value: T; readonly atMs: number }
  /** Why the latest read failed. */
  readonly problem?: string
}

/** @param read It calls `stop` if asking again is pointless. A login starts the polling again. */
export function usePoll<T>(
  read: (cluster: ClusterTarget, signal: AbortSignal, stop: () => void) => Promise<T>,
): Polled<T> {
  const state = useSignal<Polled<T>>({})
  const currentCluster = cluster.value
  useEffect(() => {
    const [unmounted, stopped] = [new AbortController(), new AbortController()]
    void pollWhileVisible(AbortSignal.any([unmounted.signal, stopped.signal]), async () => {
      const signal = AbortSignal.any([unmounted.signal, AbortSignal.timeout(READ_MS_MAX)])
      try {
        state.value = { last: { value: await read(currentCluster, signal, () => stopped.abort()), atMs: Date.now() } }
      } catch (error) {
        if (!unmounted.signal.aborted) state.value = { ...state.value, problem: describeProblem(error, signal) }
      }
    })
    return () => unmounted.abort()
  }, [currentCluster, loginVersion.value])
  return state.value
}

function describeProblem(error: unknown, signal: AbortSignal): string {
  if (!(error instanceof HttpApiError)) return signal.aborted ? 'The server does not answer.' : String(error)
  // A starting member says in the cause what it is waiting for.
  return error.causeText === '' ? error.message : `${error.causeText.replace(/^t/, 'T')}.`
}
