/**
 * The keys as one rollout participant sees them: the configuration comes from its assigned version. Live keys, such as service instances,
 * bypass rollouts and are always current.
 */
import { isWithin } from '../../document/node.ts'
import type { NewestVersion } from '../../rollout/new-round.ts'
import { type KeyValuePairs, settingsOf, type VersionSettings } from '../../rollout/settings.ts'
import { FallbackKeys } from '../feeds/fallback-keys.ts'
import type { Snapshot } from '../feeds/feed.ts'
import type { KeySource } from '../feeds/key-source.ts'
import type { AgentLog } from '../log.ts'

/** Registrator writes instances below these paths without a TTL. */
const INSTANCE_PATHS = ['/services', '/skydns']
const CONSUMER_NAME = 'group'

export class VersionedKeys implements KeySource {
  /** The followed paths that may hold configuration. `live` lists the parts of them that bypass rollouts. */
  readonly paths: readonly string[]
  readonly live: readonly string[]
  settings: VersionSettings | undefined
  /** The program is being switched to `settings`. */
  isSwitching = false
  readonly #keys: KeySource
  readonly #rollsOutTtlKeys: boolean
  /** Keeps a path that the store has lost from counting as a change. */
  readonly #fallback: FallbackKeys
  readonly #lastSnapshots = new Map<string, Snapshot>()
  readonly #cached = new Map<string, KeyValuePairs>()

  constructor(
    keys: KeySource,
    followed: readonly string[],
    exempt: readonly string[],
    log: AgentLog,
    rollsOutTtlKeys = false,
  ) {
    this.#rollsOutTtlKeys = rollsOutTtlKeys
    const live = [...new Set([...INSTANCE_PATHS, ...exempt])]
    this.paths = [...new Set(followed)].filter((path) => !live.some((one) => isWithin(one, path))).sort()
    this.live = live.filter((one) => this.paths.some((path) => isWithin(path, one))).sort()
    this.#keys = keys
    this.#fallback = new FallbackKeys(log)
  }

  prepare(paths: readonly string[], signal: AbortSignal): Promise<void> {
    return this.#keys.prepare(paths, signal)
  }

  snapshot(path: string): Snapshot | undefined {
    const current = this.#readOrLast(path)
    if (current === undefined || !this.paths.includes(path)) return current
    const versioned = this.settings?.values.get(path)
    if (versioned === undefined) return undefined
    const values = new Map([
      ...[...current.values].filter(([key]) => isLive(key, current, this.live, this.#rollsOutTtlKeys)),
      ...versioned,
    ])
    return { ...current, values, missing: current.missing && values.size === 0 }
  }

  noteCached(path: string, snapshot: Snapshot): void {
    this.#cached.set(path, versionedPairs(snapshot, this.live, this.#rollsOutTtlKeys))
  }

  /** The version that the consumers have taken from the cache, if they have taken all of it. */
  cached(): VersionSettings | undefined {
    if (!this.paths.every((path) => this.#cached.has(path))) return undefined
    return settingsOf(new Map(this.paths.map((path) => [path, this.#cached.get(path) ?? []])))
  }

  /** Returns undefined while any path cannot be read. */
  newest(): NewestVersion | undefined {
    const values = new Map<string, KeyValuePairs>()
    let index = 0
    try {
      for (const path of this.paths) {
        const current = this.#read(path)
        if (current === undefined) return undefined
        values.set(path, versionedPairs(current, this.live, this.#rollsOutTtlKeys))
        index = Math.max(index, current.index)
      }
    } catch {
      return undefined
    }
    return { settings: settingsOf(values), index }
  }

  /** A rollback must work even while the store is being read again, or rejects the login. */
  #readOrLast(path: string): Snapshot | undefined {
    try {
      return this.#read(path) ?? this.#lastSnapshots.get(path)
    } catch (error) {
      if (!this.isSwitching || !this.#lastSnapshots.has(path)) throw error
      return this.#lastSnapshots.get(path)
    }
  }

  #read(path: string): Snapshot | undefined {
    const [current] = this.#fallback.read(CONSUMER_NAME, this.#keys, [path]) ?? []
    if (current === undefined) return undefined
    this.#fallback.recordGood(CONSUMER_NAME, [path], [current])
    this.#lastSnapshots.set(path, current)
    return current
  }
}

/** The keys that are rolled out, as opposed to live keys. */
export function versionedPairs(current: Snapshot, live: readonly string[], rollsOutTtlKeys: boolean): KeyValuePairs {
  return [...current.values].filter(([key]) => !isLive(key, current, live, rollsOutTtlKeys))
}

function isLive(key: string, { expiring }: Snapshot, live: readonly string[], rollsOutTtlKeys: boolean): boolean {
  return (!rollsOutTtlKeys && expiring?.has(key) === true) || live.some((path) => isWithin(path, key))
}

/** Returns a path that bypasses rollouts and overlaps one of `paths`. */
export function findLivePath(paths: readonly string[], exempt: readonly string[]): string | undefined {
  return [...INSTANCE_PATHS, ...exempt].find((one) => paths.some((path) => isWithin(one, path) || isWithin(path, one)))
}
