/** The data source of `muster dns`: local copies of the services and of `/skydns`, kept current through watches. */
import type { ClusterClient } from '../../client/cluster-client.ts'
import type { AgentLog } from '../log.ts'
import type { StateCache } from '../state-cache.ts'
import type { DnsStore, SkydnsSource } from './dns-store.ts'
import { FollowedServices } from './followed-services.ts'
import { HiddenDirectories } from './hidden-directories.ts'
import { SKYDNS_DIRECTORY } from './skydns.ts'
import { FollowedSubtree, type SubtreeChanges } from './subtree.ts'

/** The most hidden directories (such as `_tcp`) below `/skydns` that are cached. */
const HIDDEN_MAX = 1_000

/** @param prefix The directory of the services. */
export function createFollowedStore(
  client: ClusterClient,
  prefix: string,
  log: AgentLog,
  cache?: StateCache,
): DnsStore {
  const openSkydns = (signal: AbortSignal, onChange: () => void): SkydnsSource => {
    const hidden = new HiddenDirectories({ client, signal, cache, onChange, cachedMax: HIDDEN_MAX })
    const ancestors = new HiddenDirectories({ client, signal, cache, onChange, cachedMax: HIDDEN_MAX, isShallow: true })
    const onSubtreeChange = (changes: SubtreeChanges | undefined): void => {
      // Read permission may have been revoked.
      if (changes === undefined) for (const each of [hidden, ancestors]) each.clear()
      onChange()
    }
    const subtree = new FollowedSubtree(SKYDNS_DIRECTORY, {
      client,
      log,
      cache,
      signal,
      onChange: onSubtreeChange,
      isOptional: true,
    })
    return {
      hiddenDirectories: hidden,
      ancestors,
      done: subtree.done,
      get top() {
        return subtree.root
      },
      get index() {
        return subtree.hasView ? subtree.highestIndex : undefined
      },
    }
  }
  let hasWarned = false
  return {
    openSkydns,
    openServices: (signal, onChange) => new FollowedServices(prefix, { client, log, cache, signal }, onChange),
    onTooManyServices: () => {
      if (!hasWarned)
        log.warn({ prefix }, 'there are too many services, so some have no names: remove those that are not in use')
      hasWarned = true
    },
  }
}
