/** What every part of a member is built from: its settings, its identity, its clock and its bounds. */

import { resolve } from 'node:path'
import type { Logger } from 'pino'
import { DiskUsage } from '../disk/usage.ts'
import { packageVersion } from '../platform/package-version.ts'
import { usableBytes } from '../platform/supervisor/memory-limit.ts'
import type { MemberId } from '../raft/types.ts'
import type { Clock } from '../replica/ports.ts'
import type { Config } from './config/config.ts'
import { Overload } from './health/overload.ts'
import type { MemberHome } from './running.ts'
import type { MemberData } from './start/open-data.ts'
import type { Share } from './start/open-files.ts'
import type { MemberTls } from './tls/member-tls.ts'

/** What a start has before it reads the data. */
export interface StartParts {
  readonly config: Config
  readonly log: Logger
  readonly tls: MemberTls
  readonly share: Share
  readonly home: MemberHome
}

/** Parts keep it for as long as they run. So it does not hold the log that was read at the start, which may be large. */
export interface MemberContext extends StartParts {
  readonly clusterId: string
  readonly id: MemberId
  /** The data directory, as an absolute path. */
  readonly directory: string
  readonly usage: DiskUsage
  readonly version: string
  /** How much memory this member may use. */
  readonly memoryBytes: number
  /** The clock by which keys expire. A test may move it ahead, so timeouts use `systemClock`. */
  readonly clock: Clock
  readonly overload: Overload
  /** Aborts when the member begins to stop, or has failed to start. It ends all periodic work. */
  readonly stopping: AbortSignal
}

export function contextOf(parts: StartParts, { state }: MemberData, time: Clock, stopping: AbortSignal): MemberContext {
  const { clusterId, memberId: id } = state.raft.identity
  const directory = resolve(parts.config.dataDir)
  const memoryBytes = parts.home.memoryBytes ?? usableBytes(parts.config.memoryLimitBytes)
  const usage = new DiskUsage(directory)
  const overload = new Overload(parts.log)
  const clock: Clock = {
    monotonicMs: () => time.monotonicMs(),
    wallMs: () => time.wallMs(),
    skippedMs: () => time.skippedMs?.() ?? 0,
    pace: () => overload.pace,
  }
  return {
    ...parts,
    overload,
    clusterId,
    id,
    directory,
    usage,
    version: packageVersion(),
    memoryBytes,
    clock,
    stopping,
  }
}
