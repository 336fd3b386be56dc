/** `--cache-dir`, for the agents that read the store. */

import { Option } from 'commander'
import type { AgentLog } from '../../../src/agents/log.ts'
import { StateCache } from '../../../src/agents/state-cache.ts'

export interface CacheFlags {
  readonly cacheDir?: string
}

export function cacheOption(): Option {
  return new Option(
    '--cache-dir <DIR>',
    'keep the last good state here, and start from it while the store is unreachable',
  )
}

/** See `StateCache`. Undefined: none is wanted. */
export function cacheOf(
  { cacheDir }: CacheFlags,
  kind: string,
  identity: unknown,
  log: AgentLog,
): StateCache | undefined {
  return cacheDir ? new StateCache(cacheDir, kind, identity, log) : undefined
}
