/** The context shared by all components of a member: its settings, identity, clock and resource limits. */

import { resolve } from 'node:path'
import type { Logger } from 'pino'
import { DiskUsage } from '../disk/usage.ts'
import { packageVersion } from '../platform/package-version.ts'
import { usableMemoryBytes } from '../platform/supervisor/memory-limit.ts'
import type { MemberId } from '../raft/types.ts'
import type { Clock } from '../replica/ports.ts'
import type { Config } from './config/config.ts'
import type { FolderKeeper } from './folder/folder-keeper.ts'
import { OverloadDetector } from './health/overload.ts'
import type { MemberRuntimeOptions } from './running.ts'
import type { MemberData } from './start/open-data.ts'
import type { FileBudget } from './start/open-files.ts'
import type { MemberTls } from './tls/member-tls.ts'

/** The part of the context that is available before the data directory is read. */
export interface StartupContext {
  readonly config: Config
  readonly log: Logger
  readonly tls: MemberTls
  /** Undefined unless the member runs from a folder that `muster init` wrote. */
  readonly folder: FolderKeeper | undefined
  readonly fileBudget: FileBudget
  readonly runtime: MemberRuntimeOptions
}

/**
 * Components keep the context for as long as they run. It therefore does not reference the Raft log that was read at startup, which may be
 * large.
 */
export interface MemberContext extends StartupContext {
  readonly clusterId: string
  readonly id: MemberId
  /** The data directory, as an absolute path. */
  readonly directory: string
  readonly diskUsage: DiskUsage
  readonly version: string
  /** How much memory this member may use. */
  readonly memoryBytes: number
  /**
   * The clock by which keys expire. A test may move it ahead, so timeouts use `systemClock`. Its rate drops while the member is overloaded.
   */
  readonly clock: Clock
  readonly overload: OverloadDetector
  /** Aborts when the member begins to stop, or has failed to start. It ends all periodic work. */
  readonly stopping: AbortSignal
}

export function createMemberContext(
  startup: StartupContext,
  { state }: MemberData,
  baseClock: Clock,
  stopping: AbortSignal,
): MemberContext {
  const { clusterId, memberId: id } = state.raft.identity
  const directory = resolve(startup.config.dataDir)
  const memoryBytes = startup.runtime.memoryBytes ?? usableMemoryBytes(startup.config.memoryLimitBytes)
  const diskUsage = new DiskUsage(directory)
  const overload = new OverloadDetector(startup.log)
  const clock: Clock = {
    monotonicMs: () => baseClock.monotonicMs(),
    wallMs: () => baseClock.wallMs(),
    skippedMs: () => baseClock.skippedMs?.() ?? 0,
    ttlRate: () => overload.ttlRate,
  }
  return {
    ...startup,
    overload,
    clusterId,
    id,
    directory,
    diskUsage,
    version: packageVersion(),
    memoryBytes,
    clock,
    stopping,
  }
}
