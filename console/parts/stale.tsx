/**
 * The warning above every page that what it shows may be out of date.
 *
 * Owns: asking the member for its health. A member without a majority still answers reads and keeps its watches open, so no page would
 * notice by itself. Leaves to others: saying that a page's watch is broken (`useWatch`).
 */
import { computed, type ReadonlySignal, signal } from '@preact/signals'
import { useEffect } from 'preact/hooks'
import { ApiError, type Cluster, open } from '../api/http.ts'
import { messageOf } from '../api/messages.ts'
import { whileLookedAt } from '../api/polling.ts'
import { moment } from '../format.ts'
import { cluster } from '../state.ts'

/** A member that takes longer to say how it is counts as unreachable. */
const HEALTH_MS_MAX = 5000
const WATCH_BROKEN = 'The connection for live updates is lost. Reconnecting…'

/** Why the member cannot vouch for its data; empty: it can. */
const unhealthy = signal('')
const isWatchBroken = signal(false)
/** When all was last known to be current. */
const currentMs = signal<number | undefined>(undefined)

export const isStale = computed(() => unhealthy.value !== '' || isWatchBroken.value)

/** For a page that follows the store: the warning shows while its watch is not connected. */
export function useWatch(isConnected: ReadonlySignal<boolean>): void {
  const isBroken = !isConnected.value
  useEffect(() => {
    isWatchBroken.value = isBroken
    return () => {
      isWatchBroken.value = false
    }
  }, [isBroken])
}

export function StaleWarning() {
  const of = cluster.value
  useEffect(() => {
    const end = new AbortController()
    unhealthy.value = ''
    currentMs.value = undefined
    void whileLookedAt(end.signal, async () => {
      const problem = await problemOf(of, end.signal)
      if (end.signal.aborted) return
      unhealthy.value = problem
      if (!isStale.value) currentMs.value = Date.now()
    })
    return () => end.abort()
  }, [of])
  if (!isStale.value) return null
  return (
    <div class="stale" role="alert">
      <strong>This page may be out of date.</strong> {unhealthy.value || WATCH_BROKEN}
      {currentMs.value !== undefined && (
        <>
          {' '}
          Last known to be current: <time>{moment(currentMs.value)}</time>.
        </>
      )}
    </div>
  )
}

/** `/health` makes a read through the majority, on etcd as well. */
async function problemOf(of: Cluster, end: AbortSignal): Promise<string> {
  try {
    const signal = AbortSignal.any([end, AbortSignal.timeout(HEALTH_MS_MAX)])
    await (await open(of, 'health', { signal, login: '' })).text()
    return ''
  } catch (error) {
    if (!(error instanceof ApiError)) return 'The server does not answer.'
    // A proxy that does not pass this path on says nothing about the cluster.
    if (error.status >= 400 && error.status < 500) return ''
    if (!error.message.includes('"health"')) return messageOf(error)
    const [, alarm] = /ALARM (\w+)/.exec(error.message) ?? []
    if (alarm !== undefined) return `This member has raised the alarm ${alarm}.`
    return 'This member has no leader or cannot reach a majority, so writes fail.'
  }
}
