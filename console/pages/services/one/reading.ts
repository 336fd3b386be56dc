/** Keeps one part of a service's page current. Each part is read by itself, because a user may have the rights for only some. */
import { useSignal } from '@preact/signals'
import { useEffect } from 'preact/hooks'
import { ApiError, askJson, loginOf } from '../../../api/http.ts'
import { type KeyEvent, keyPath, type Node } from '../../../api/keys.ts'
import { messageOf } from '../../../api/messages.ts'
import { whileLookedAt } from '../../../api/polling.ts'
import { cluster, logins } from '../../../state.ts'

export interface Subtree {
  /** Undefined until it has been read. A path that does not exist is an empty directory. */
  readonly node?: Node
  readonly problem?: string
}

/** A large subtree is read less often. */
const pauseMs = (tookMs: number): number => Math.max(2_000, 20 * tookMs)

export function useSubtree(key: string): Subtree {
  const subtree = useSignal<Subtree>({})
  const of = cluster.value
  useEffect(() => {
    const end = new AbortController()
    const look = async (): Promise<void> => {
      try {
        const path = keyPath(key, { recursive: 'true', sorted: 'true' })
        subtree.value = await askJson<KeyEvent>(of, path, { signal: end.signal, login: loginOf(of) ?? '' })
      } catch (error) {
        if (end.signal.aborted) return
        const status = error instanceof ApiError ? error.status : 0
        if (status === 404) subtree.value = { node: { key, dir: true, createdIndex: 0, modifiedIndex: 0 } }
        else subtree.value = { problem: status === 401 ? `You need a login that may read ${key}.` : messageOf(error) }
        if (status === 401) end.abort()
      }
    }
    void whileLookedAt(end.signal, look, pauseMs)
    return () => end.abort()
  }, [of, key, logins.value])
  return subtree.value
}
