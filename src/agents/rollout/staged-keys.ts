/**
 * The keys as one participant sees them: the configuration comes from its assigned version, and service instances are always current.
 */
import { isWithin } from '../../document/node.ts'
import { type KeyValuePairs, settingsOf, type VersionSettings } from '../../rollout/settings.ts'
import type { AgentLog } from '../log.ts'
import type { Snapshot } from '../render/feed.ts'
import type { KeySource } from '../render/key-source.ts'
import { LastGoodKeys } from '../render/last-good.ts'
import type { NewestVersion } from './ports.ts'

/** Registrator writes instances below these paths without a TTL. */
const INSTANCE_PATHS = ['/services', '/skydns']
const READER = 'group'

export class StagedKeys implements KeySource {
  /** The followed paths that may hold configuration. `live` lists the parts of them that bypass rollouts. */
  readonly paths: readonly string[]
  readonly live: readonly string[]
  settings: VersionSettings | undefined
  /** The program is being switched to `settings`. */
  isSwitching = false
  readonly #keys: KeySource
  readonly #stagesExpiring: boolean
  /** Keeps a path that the store has lost from counting as a change. */
  readonly #lastGood: LastGoodKeys
  readonly #last = new Map<string, Snapshot>()

  constructor(
    keys: KeySource,
    followed: readonly string[],
    exempt: readonly string[],
    log: AgentLog,
    stagesExpiring = false,
  ) {
    this.#stagesExpiring = stagesExpiring
    const live = [...new Set([...INSTANCE_PATHS, ...exempt])]
    this.paths = [...new Set(followed)].filter((path) => !live.some((one) => isWithin(one, path))).sort()
    this.live = live.filter((one) => this.paths.some((path) => isWithin(path, one))).sort()
    this.#keys = keys
    this.#lastGood = new LastGoodKeys(log)
  }

  prepare(paths: readonly string[], signal: AbortSignal): Promise<void> {
    return this.#keys.prepare(paths, signal)
  }

  snapshot(path: string): Snapshot | undefined {
    const now = this.#readOrLast(path)
    if (now === undefined || !this.paths.includes(path)) return now
    const staged = this.settings?.values.get(path)
    if (staged === undefined) return undefined
    const values = new Map([
      ...[...now.values].filter(([key]) => isLive(key, now, this.live, this.#stagesExpiring)),
      ...staged,
    ])
    return { ...now, values, missing: now.missing && values.size === 0 }
  }

  /** Returns undefined while any path cannot be read. */
  newest(): NewestVersion | undefined {
    const values = new Map<string, KeyValuePairs>()
    let index = 0
    try {
      for (const path of this.paths) {
        const now = this.#read(path)
        if (now === undefined) return undefined
        values.set(path, stagedPairs(now, this.live, this.#stagesExpiring))
        index = Math.max(index, now.index)
      }
    } catch {
      return undefined
    }
    return { settings: settingsOf(values), index }
  }

  /** A rollback must work even while the store is being read again, or rejects the login. */
  #readOrLast(path: string): Snapshot | undefined {
    try {
      return this.#read(path) ?? this.#last.get(path)
    } catch (error) {
      if (!this.isSwitching || !this.#last.has(path)) throw error
      return this.#last.get(path)
    }
  }

  #read(path: string): Snapshot | undefined {
    const [now] = this.#lastGood.read(READER, this.#keys, [path]) ?? []
    if (now === undefined) return undefined
    this.#lastGood.keep(READER, [path], [now])
    this.#last.set(path, now)
    return now
  }
}

/** The keys that are rolled out, as opposed to live keys. */
export function stagedPairs(now: Snapshot, live: readonly string[], stagesExpiring: boolean): KeyValuePairs {
  return [...now.values].filter(([key]) => !isLive(key, now, live, stagesExpiring))
}

function isLive(key: string, { expiring }: Snapshot, live: readonly string[], stagesExpiring: boolean): boolean {
  return (!stagesExpiring && expiring?.has(key) === true) || live.some((path) => isWithin(path, key))
}

/** Returns a path that bypasses rollouts and overlaps one of `paths`. */
export function findLivePath(paths: readonly string[], exempt: readonly string[]): string | undefined {
  return [...INSTANCE_PATHS, ...exempt].find((one) => paths.some((path) => isWithin(one, path) || isWithin(path, one)))
}
