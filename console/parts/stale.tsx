/**
 * The warning above every page that its data may be out of date.
 *
 * It polls the member's health, because a member without a quorum still serves reads and keeps watches open, so a page would not notice.
 * Pages report a broken watch through `useWatchStatus`.
 */

import { computed, type ReadonlySignal, signal } from '@preact/signals'
import { Fragment } from 'preact'
import { useEffect } from 'preact/hooks'
import type { ClusterOverview } from '../api/cluster.ts'
import { type ClusterTarget, fetchApi, fetchJson, HttpApiError } from '../api/http.ts'
import { describeError } from '../api/messages.ts'
import { pollWhileVisible } from '../api/polling.ts'
import { formatDateTime } from '../format.ts'
import { cluster, loginVersion } from '../state.ts'
import { useAbortable } from './hooks.ts'

/** A member that takes longer to respond to the health check counts as unreachable. */
const HEALTH_MS_MAX = 5000
const WATCH_BROKEN_MESSAGE = 'The connection for live updates is lost. Reconnecting…'

interface HealthProblem {
  readonly text: string
  readonly isUnreachable?: true
}

/** The reason why the member's data may be stale, or undefined if it is healthy. */
const healthProblem = signal<HealthProblem | undefined>(undefined)
const isWatchBroken = signal(false)
/** The last time at which the data was known to be current. */
const lastCurrentMs = signal<number | undefined>(undefined)

/** Says where the other consoles are, which cannot be asked once they are needed. The Cluster page keeps it current. */
export const lastReport = signal<ClusterOverview | undefined>(undefined)

export const isStale = computed(() => healthProblem.value !== undefined || isWatchBroken.value)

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
  useAbortable(
    (signal) => {
      healthProblem.value = undefined
      lastCurrentMs.value = undefined
      void pollWhileVisible(signal, async () => {
        const problem = await checkHealth(currentCluster, signal)
        if (signal.aborted) return
        healthProblem.value = problem
        if (!isStale.value) lastCurrentMs.value = Date.now()
      })
    },
    [currentCluster],
  )
  useEffect(() => {
    if (currentCluster.name !== '') return
    fetchJson<ClusterOverview>(currentCluster, 'muster/v1/cluster', { isOptional: true }).then(
      (report) => {
        lastReport.value ??= report
      },
      () => {},
    )
  }, [currentCluster, loginVersion.value])
  if (!isStale.value) return null
  return (
    <div class="stale" role="alert">
      <strong>This page may be out of date.</strong> {healthProblem.value?.text ?? WATCH_BROKEN_MESSAGE}
      {lastCurrentMs.value !== undefined && (
        <>
          {' '}
          Last known to be current: <time>{formatDateTime(lastCurrentMs.value)}</time>.
        </>
      )}{' '}
      {healthProblem.value?.isUnreachable && <OtherConsoles />}
    </div>
  )
}

/** Links to the consoles of the other members that were reachable. `muster console` needs none, because it fails over by itself. */
export function OtherConsoles() {
  const { members = [], asked } = lastReport.value ?? {}
  const others = members.flatMap(({ id, name, answers, clientURLs }) => {
    const url = clientURLs.find((one) => /^https?:/.test(one))
    return url === undefined || id === asked || answers === 'silent' ? [] : [{ id, name, url }]
  })
  if (cluster.value.name !== '' || others.length === 0) return null
  return (
    <>
      Try the console of another member:{' '}
      {others.map(({ id, name, url }, at) => (
        <Fragment key={id}>
          {at > 0 && ', '}
          <a href={`${url}/muster/console/${location.hash}`}>{name}</a>
        </Fragment>
      ))}
      .
    </>
  )
}

/** `/health` performs a quorum read, on etcd as well. */
async function checkHealth(target: ClusterTarget, stopSignal: AbortSignal): Promise<HealthProblem | undefined> {
  try {
    const signal = AbortSignal.any([stopSignal, AbortSignal.timeout(HEALTH_MS_MAX)])
    await (await fetchApi(target, 'health', { signal, login: '' })).text()
    return undefined
  } catch (error) {
    if (!(error instanceof HttpApiError)) return { text: 'The server does not answer.', isUnreachable: true }
    // A 4xx comes from a proxy that does not forward this path, and does not indicate a cluster problem.
    if (error.status >= 400 && error.status < 500) return undefined
    if (!error.message.includes('"health"')) return { text: describeError(error), isUnreachable: true }
    if (error.message.includes('LOADING'))
      return { text: 'This member is loading its data or waiting for a majority. Only the Cluster page works so far.' }
    const [, alarm] = /ALARM (\w+)/.exec(error.message) ?? []
    if (alarm !== undefined) return { text: `This member has raised the alarm ${alarm}.` }
    return { text: 'This member has no leader or cannot reach a majority, so writes fail.' }
  }
}
