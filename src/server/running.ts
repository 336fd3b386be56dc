/**
 * The handles that the caller gets for a running member or proxy. `member.ts` builds the member.
 */
import type { Duplex } from 'node:stream'
import type { DiskSpace } from '../disk/usage.ts'
import type { FastForwardClock } from './fast-forward-clock.ts'
import type { ConsistencyCheckSchedule } from './health/consistency-check.ts'

/** The member or proxy that runs in this process. */
export interface RunningServer {
  /** Resolves once clients are served. Rejects if the client listeners cannot be opened. */
  readonly ready: Promise<void>
  /** Resolves when the server has stopped: with the error that stopped it, or with undefined after `stop`. */
  readonly finished: Promise<Error | undefined>
  /** Announces a stop. The server keeps serving, but closes each connection after its response. A member's `/health` fails too. */
  drain(): void
  /** Safe to call twice. */
  stop(): Promise<void>
  /** A human-readable description of the server and its URLs. Call it once `ready` has resolved. */
  describe(): string
}

/** A running member. */
export interface RunningMember {
  /**
   * Resolves once the member has caught up with a majority, serves clients, is in the member list and is a voter. Rejects if the client
   * listeners cannot be opened. Never settles for a removed member.
   */
  readonly ready: Promise<void>
  /** The client URLs, with the ports that were actually bound. Empty until this member has caught up. */
  readonly clientUrls: readonly string[]
  readonly peerUrls: readonly string[]
  readonly memberId: string
  readonly clusterId: string
  /** Opens an in-process client connection. @returns the client's end. @throws Error if the member is not serving clients. */
  connect(): Duplex
  /** See `RunningServer.drain`. */
  drain(): void
  /**
   * Transfers leadership, completes or fails pending requests, flushes and closes. Safe to call twice. The options of the first call apply.
   */
  stop(options?: MemberStopOptions): Promise<void>
  /** Resolves when the member has stopped: with the error that ended it, or undefined after `stop`. */
  readonly finished: Promise<Error | undefined>
}

export interface MemberStopOptions {
  /** Whether to transfer leadership first. True by default. */
  readonly transfersLeadership?: boolean
}

/** Options from the code that hosts a member: `musterd`, an embedding program or a test. */
export interface MemberRuntimeOptions {
  /** The member runs inside another program, which exports its own process metrics. */
  readonly isEmbedded?: boolean
  /** The test clock by which keys expire. Defaults to real time. */
  readonly testClock?: FastForwardClock
  /** The schedule of the consistency check. For tests. */
  readonly consistencyCheckSchedule?: ConsistencyCheckSchedule
  /** Receives progress messages during a slow startup. */
  readonly onProgress?: ((message: string) => void) | undefined
  /** The milliseconds after which a startup counts as slow. For tests. */
  readonly slowStartMs?: number
  /** Aborts a startup that is waiting for the other members. */
  readonly signal?: AbortSignal | undefined
  /** Replaces the measurement of disk space. For tests. */
  readonly measureDiskSpace?: () => Promise<DiskSpace | undefined>
  /** Overrides the member's memory limit. For tests. */
  readonly memoryBytes?: number
}
