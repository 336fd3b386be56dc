/** The `--cache-dir` option, with which long-running commands keep the last good state of the store on disk. */

import { Option } from 'commander'
import type { AgentLog } from '../../../src/agents/log.ts'
import { loginName } from '../../../src/agents/login.ts'
import { StateCache } from '../../../src/agents/state-cache.ts'
import type { ClientOptions } from '../../../src/client/options.ts'

export interface CacheFlags {
  readonly cacheDir?: string
  readonly onetime?: boolean
  /** With `--onetime`, use the cached keys if the store is unreachable. */
  readonly allowCached?: boolean
}

export function cacheOption(): Option {
  return new Option(
    '--cache-dir <DIR>',
    'keep the last good state here, and start from it while the store is unreachable',
  )
}

/**
 * For commands with `--onetime`. They exit without catching up with the store, so by default exit status 0 must mean that the keys were
 * current.
 */
export function allowCachedOption(): Option {
  return new Option('--allow-cached', 'with --onetime, use the keys in --cache-dir if the store is unreachable')
}

/** Creates the `StateCache` for the flags. Returns undefined without `--cache-dir`. */
export function createStateCache(
  { cacheDir, onetime, allowCached }: CacheFlags,
  kind: string,
  identity: unknown,
  log: AgentLog,
  connection: ClientOptions,
): StateCache | undefined {
  if (allowCached === true && !cacheDir) throw new Error('--allow-cached needs --cache-dir')
  if (!cacheDir) return undefined
  const origin = { endpoints: connection.endpoints, login: loginName(connection) }
  const isWriteOnly = onetime === true && allowCached !== true
  return new StateCache(cacheDir, { kind, identity, origin, isWriteOnly }, log)
}
