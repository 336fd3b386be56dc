/**
 * The warning above every page that its data may be out of date.
 *
 * It polls the member's health, because a member without a quorum still serves reads and keeps watches open, so a page would not notice.
 * Pages report a broken watch through `useWatchStatus`.
 */
import { computed, type ReadonlySignal, signal } from '@preact/signals'
import { useEffect } from 'preact/hooks'
import { type ClusterTarget, fetchApi, HttpApiError } from '../api/http.ts'
import { describeError } from '../api/messages.ts'
import { pollWhileVisible } from '../api/polling.ts'
import { formatDateTime } from '../format.ts'
import { cluster } from '../state.ts'

/** A member that takes longer to respond to the health check counts as unreachable. */
const HEALTH_MS_MAX = 5000
const WATCH_BROKEN_MESSAGE = 'The connection for live updates is lost. Reconnecting…'

/** The reason why the member's data may be stale, or an empty string if it is healthy. */
const healthProblem = signal('')
const isWatchBroken = signal(false)
/** The last time at which the data was known to be current. */
const lastCurrentMs = signal<number | undefined>(undefined)

export const isStale = computed(() => healthProblem.value !== '' || isWatchBroken.value)

/** A hook for pages that watch the store. It shows the warning while the watch is disconnected. */
export function useWatchStatus(isConnected: ReadonlySignal<boolean>): void {
  const isBroken = !isConnected.value
  useEffect(() => {
    isWatchBroken.value = isBroken
    return () => {
      isWatchBroken.value = false
    }
  }, [isBroken])
}

export function StaleWarning() {
  const currentCluster = cluster.value
  useEffect(() => {
    const abortController = new AbortController()
    healthProblem.value = ''
    lastCurrentMs.value = undefined
    void pollWhileVisible(abortController.signal, async () => {
      const errorMessage = await checkHealth(currentCluster, abortController.signal)
      if (abortController.signal.aborted) return
      healthProblem.value = errorMessage
      if (!isStale.value) lastCurrentMs.value = Date.now()
    })
    return () => abortController.abort()
  }, [currentCluster])
  if (!isStale.value) return null
  return (
    <div class="stale" role="alert">
      <strong>This page may be out of date.</strong> {healthProblem.value || WATCH_BROKEN_MESSAGE}
      {lastCurrentMs.value !== undefined && (
        <>
          {' '}
          Last known to be current: <time>{formatDateTime(lastCurrentMs.value)}</time>.
        </>
      )}
    </div>
  )
}

/** Returns the member's problem, or an empty string. `/health` performs a quorum read, on etcd as well. */
async function checkHealth(currentCluster: ClusterTarget, stopSignal: AbortSignal): Promise<string> {
  try {
    const signal = AbortSignal.any([stopSignal, AbortSignal.timeout(HEALTH_MS_MAX)])
    await (await fetchApi(currentCluster, 'health', { signal, login: '' })).text()
    return ''
  } catch (error) {
    if (!(error instanceof HttpApiError)) return 'The server does not answer.'
    // A 4xx comes from a proxy that does not forward this path, and does not indicate a cluster problem.
    if (error.status >= 400 && error.status < 500) return ''
    if (!error.message.includes('"health"')) return describeError(error)
    const [, alarm] = /ALARM (\w+)/.exec(error.message) ?? []
    if (alarm !== undefined) return `This member has raised the alarm ${alarm}.`
    return 'This member has no leader or cannot reach a majority, so writes fail.'
  }
}
