/** Hooks that keep reading something from the selected cluster, where there is no watch. */

import { useSignal } from '@preact/signals'
import { type ClusterTarget, fetchJson, HttpApiError } from '../api/http.ts'
import { type KeyEvent, type KeyNode, keyPath } from '../api/keys.ts'
import { describeError, isPermissionDenied } from '../api/messages.ts'
import { pollWhileVisible } from '../api/polling.ts'
import { cluster, loginVersion } from '../state.ts'
import { isDialogOpen } from './dialog.tsx'
import { useAbortable } from './hooks.ts'

export interface Polled<T> {
  /** The last result. It stays while reads fail, unless they are denied. */
  readonly value?: T
  readonly atMs?: number
  /** Why the latest read failed. */
  readonly problem?: string
  readonly isDenied?: boolean
}

interface PollOptions {
  /** A change of any of these starts a read at once. */
  readonly inputs?: readonly unknown[]
  /** A hung member accepts requests and never answers them. */
  readonly msMax?: number
  /** For data that an open dialog is about to change, and that must not change under it. */
  readonly waitsForDialogs?: boolean
  readonly pauseMs?: (tookMs: number) => number
}

/** For reads whose cost grows with the store. */
export const EXPENSIVE = { msMax: 60_000, pauseMs: (tookMs: number) => Math.min(Math.max(2_000, 20 * tookMs), 30_000) }

/** A denial ends the polling until the login or its permissions change. @param read It calls `stop` if asking again is pointless. */
export function usePoll<T>(
  read: (cluster: ClusterTarget, signal: AbortSignal, stop: () => void) => Promise<T>,
  { inputs = [], msMax = 8000, waitsForDialogs, pauseMs }: PollOptions = {},
): Polled<T> {
  const state = useSignal<Polled<T>>({})
  const target = cluster.value
  const start = (unmounted: AbortSignal): Promise<void> => {
    const stopped = new AbortController()
    const poll = async (): Promise<void> => {
      if (waitsForDialogs && isDialogOpen()) return
      const signal = AbortSignal.any([unmounted, AbortSignal.timeout(msMax)])
      const next = await read(target, signal, () => stopped.abort()).then(
        (value): Polled<T> => ({ value, atMs: Date.now() }),
        (error): Polled<T> => ({
          ...(isPermissionDenied(error) ? { isDenied: true } : state.value),
          problem: describeProblem(error, signal),
        }),
      )
      if (next.isDenied) stopped.abort()
      if (!unmounted.aborted) state.value = next
    }
    return pollWhileVisible(AbortSignal.any([unmounted, stopped.signal]), poll, pauseMs)
  }
  useAbortable(start, [target, loginVersion.value, ...inputs])
  return state.value
}

/** Polls a subtree. A path that does not exist is an empty directory. @param isOptional See `ApiRequestOptions`. */
export function useSubtree(key: string, isOptional = true): Polled<KeyNode> {
  const read = async (target: ClusterTarget, signal: AbortSignal): Promise<KeyNode> => {
    try {
      const path = keyPath(key, { recursive: 'true', sorted: 'true' })
      return (await fetchJson<KeyEvent>(target, path, { signal, isOptional })).node
    } catch (error) {
      if (!(error instanceof HttpApiError && error.status === 404)) throw error
      return { key, dir: true, createdIndex: 0, modifiedIndex: 0 }
    }
  }
  const polled = usePoll(read, { ...EXPENSIVE, inputs: [key] })
  return polled.isDenied ? { isDenied: true, problem: `You need a login that may read ${key}.` } : polled
}

function describeProblem(error: unknown, signal: AbortSignal): string {
  if (signal.aborted) return 'The server does not answer.'
  // A starting member says in the cause what it is waiting for.
  return error instanceof HttpApiError && error.code === 301
    ? `${error.causeText.replace(/^t/, 'T')}.`
    : describeError(error)
}
