/**
 * A hook that polls one subtree for a service's page. Each section of the page is read separately, because a user may have permission for
 * only some of them.
 */
import { useSignal } from '@preact/signals'
import { useEffect } from 'preact/hooks'
import { fetchJson, HttpApiError, loginOf } from '../../../api/http.ts'
import { type KeyEvent, type KeyNode, keyPath } from '../../../api/keys.ts'
import { describeError } from '../../../api/messages.ts'
import { pollWhileVisible } from '../../../api/polling.ts'
import { cluster, loginVersion } from '../../../state.ts'

export interface PolledSubtree {
  /** Undefined until it has been read. A path that does not exist is an empty directory. It stays while the server is unreachable. */
  readonly node?: KeyNode
  readonly errorMessage?: string
}

/** A large subtree is read less often. */
const pauseMs = (tookMs: number): number => Math.max(2_000, 20 * tookMs)

export function useSubtree(key: string): PolledSubtree {
  const subtree = useSignal<PolledSubtree>({})
  const currentCluster = cluster.value
  useEffect(() => {
    const abortController = new AbortController()
    const poll = async (): Promise<void> => {
      try {
        const path = keyPath(key, { recursive: 'true', sorted: 'true' })
        subtree.value = await fetchJson<KeyEvent>(currentCluster, path, {
          signal: abortController.signal,
          login: loginOf(currentCluster) ?? '',
        })
      } catch (error) {
        if (abortController.signal.aborted) return
        const status = error instanceof HttpApiError ? error.status : 0
        if (status === 404) subtree.value = { node: { key, dir: true, createdIndex: 0, modifiedIndex: 0 } }
        else if (status !== 401) subtree.value = { ...subtree.value, errorMessage: describeError(error) }
        else {
          subtree.value = { errorMessage: `You need a login that may read ${key}.` }
          abortController.abort()
        }
      }
    }
    void pollWhileVisible(abortController.signal, poll, pauseMs)
    return () => abortController.abort()
  }, [currentCluster, key, loginVersion.value])
  return subtree.value
}
