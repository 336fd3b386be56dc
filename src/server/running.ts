/**
 * A running member or proxy, as whoever started it sees it.
 *
 * Owns: the shapes. Leaves to `member.ts` how one is put together.
 */
import type { Duplex } from 'node:stream'
import type { DiskSpace } from '../disk/usage.ts'
import type { ComparisonPace } from './health/consistency-check.ts'
import type { SkippedTime } from './skipped-time.ts'

/** What runs in this process. */
export interface Running {
  /** Resolves once clients are served. Rejects when this process cannot listen for them. */
  readonly ready: Promise<void>
  /** Resolves when it has stopped: with the error that ended it, or undefined after `stop`. */
  readonly finished: Promise<Error | undefined>
  /** Safe to call twice. */
  stop(): Promise<void>
  /** What it is and where it serves, for people. Call when it is ready. */
  describe(): string
}

/** A running member. */
export interface Member {
  /**
   * Resolves once clients are served, the list names this member, and it votes: it has caught up with a majority. Rejects when it cannot listen for
   * them; never settles for one that was removed.
   */
  readonly ready: Promise<void>
  /** Where clients are served, with true ports. Empty before this member has caught up. */
  readonly clientUrls: readonly string[]
  readonly peerUrls: readonly string[]
  readonly memberId: string
  readonly clusterId: string
  /** One more connection for clients, from within this process. @returns the client's end. @throws Error when nobody is served. */
  connect(): Duplex
  /** Hands leadership over, answers or ends what waits, flushes and closes. Safe to call twice; the first call decides how. */
  stop(options?: StopOptions): Promise<void>
  /** Resolves when the member has stopped: with the error that ended it, or undefined after `stop`. */
  readonly finished: Promise<Error | undefined>
}

export interface StopOptions {
  /** Whether leadership is given away first. True by default. */
  readonly handOver?: boolean
}

/** Where a member lives. */
export interface MemberHome {
  /** In a program of somebody else's, which has metrics of its process itself. */
  readonly isEmbedded?: boolean
  /** By which its keys live; true time when missing. */
  readonly time?: SkippedTime
  /** When its data are compared with those of others. For tests. */
  readonly comparisonPace?: ComparisonPace
  /** Hears how far the start is, while it takes long. */
  readonly tell?: ((sentence: string) => void) | undefined
  /** After how many milliseconds it does. For tests. */
  readonly longStartMs?: number
  /** Ends a start that waits for the other members. */
  readonly signal?: AbortSignal | undefined
  /** Tells how much room its disk has. For tests. */
  readonly room?: () => Promise<DiskSpace | undefined>
  /** How much memory it may use. For tests. */
  readonly memoryBytes?: number
}
