/**
 * The ranges from which the settings of a simulated cluster are drawn.
 *
 * Timeouts are short and limits are small, so that a few simulated seconds contain many elections, snapshots and full queues.
 */
import type { MemberId } from '../../src/raft/types.ts'
import type { ReplicaSettings } from '../../src/replica/parts.ts'
import type { HistoryLimits } from '../../src/store/options.ts'
import type { Prng } from './prng.ts'

/** One tick of a member's own clock, milliseconds. */
export const TICK_MS = 10
const ELECTION_TICKS = 20
export const HEARTBEAT_TICKS = 4
/** The election timeout, or the longest where it is drawn: also how long a leader may be away without stepping down. */
export const ELECTION_MS = TICK_MS * ELECTION_TICKS
/** How long a removed member still gets the log. */
export const FAREWELL_MS = 2 * ELECTION_MS
/** Clocks run at most this much too fast or too slow. */
export const DRIFT_MAX = 0.05

/** What all members of one run have in common. */
export interface WorldSettings {
  /** Where it is short beside what a message takes, elections run into each other. */
  readonly electionTicks: number
  readonly heartbeatTicks: number
  readonly logEntriesMax: number
  readonly logBytesMax: number
  readonly requestsMax: number
  readonly requestMsMax: number
  readonly appendBytesMax: number
  readonly inflightCountMax: number
  readonly inflightBytesMax: number
  readonly appliedBytesMax: number
  readonly appliedCountMax: number
  readonly uncommittedBytesMax: number
  readonly proposeBytesMax: number
  readonly readsMax: number
  readonly inboxMax: number
  readonly checkpointEntries: number
  readonly checkpointBytes: number
  readonly history: HistoryLimits
}

/** Room enough everywhere; for scenarios that are about something else. */
export const ROOMY: WorldSettings = {
  electionTicks: ELECTION_TICKS,
  heartbeatTicks: HEARTBEAT_TICKS,
  logEntriesMax: 1000,
  logBytesMax: 1024 * 1024,
  requestsMax: 1000,
  requestMsMax: 1500,
  appendBytesMax: 64 * 1024,
  inflightCountMax: 64,
  inflightBytesMax: 1024 * 1024,
  appliedBytesMax: 1024 * 1024,
  appliedCountMax: 1000,
  uncommittedBytesMax: 1024 * 1024,
  proposeBytesMax: 64 * 1024,
  readsMax: 1000,
  inboxMax: 10_000,
  checkpointEntries: 64,
  checkpointBytes: 64 * 1024,
  history: { eventsMax: 10_000, eventsBytesMax: 4 * 1024 * 1024, memoryEventsMax: 1000, memoryBytesMax: 1024 * 1024 },
}

/** Draws settings, each bound sometimes so small that it is reached. `isHasty`: elections follow each other as fast as they can. */
export function drawSettings(random: Prng, isHasty = false): WorldSettings {
  const tight = random.chance(0.3)
  const memoryEventsMax = random.pick([3, 20, 1000])
  return {
    electionTicks: isHasty ? random.pick([3, 3, 5]) : ELECTION_TICKS,
    heartbeatTicks: isHasty ? 1 : HEARTBEAT_TICKS,
    logEntriesMax: random.pick([20, 20, 30, 60, 200]),
    logBytesMax: random.pick([4 * 1024, 64 * 1024, 1024 * 1024]),
    requestsMax: random.pick([4, 100, 1000]),
    requestMsMax: random.pick([500, 1500, 1500]),
    // One entry at a time: what an earlier leader left arrives apart from what this one adds.
    appendBytesMax: isHasty ? random.pick([100, 100, 2000]) : random.pick([300, 2000, 64 * 1024]),
    inflightCountMax: isHasty ? random.pick([1, 1, 64]) : random.pick([1, 4, 64]),
    inflightBytesMax: random.pick([1000, 1024 * 1024]),
    appliedBytesMax: random.pick([250, 4000, 1024 * 1024]),
    appliedCountMax: random.pick([1, 20, 1000]),
    uncommittedBytesMax: tight ? random.pick([400, 1500]) : 1024 * 1024,
    proposeBytesMax: random.pick([200, 64 * 1024]),
    readsMax: tight ? 2 : 1000,
    inboxMax: tight ? random.pick([8, 40]) : 10_000,
    checkpointEntries: random.pick([3, 20, 64, 200]),
    checkpointBytes: random.pick([4 * 1024, 64 * 1024]),
    history: {
      eventsMax: random.pick([10, 60, 1000, 1000]),
      eventsBytesMax: random.pick([4 * 1024, 1024 * 1024, 1024 * 1024]),
      memoryEventsMax,
      memoryBytesMax: random.pick([4 * 1024, 1024 * 1024]),
    },
  }
}

/** Other bounds, as a member may have after it was set up anew. What a cluster has in common stays, and what its clients are promised. */
export function redrawSettings(random: Prng, { electionTicks, heartbeatTicks, requestMsMax, history }: WorldSettings) {
  const drawn = drawSettings(random)
  return { ...drawn, electionTicks, heartbeatTicks, requestMsMax, history }
}

/** One member's settings. */
export function replicaSettings(settings: WorldSettings, id: MemberId, random: () => number): ReplicaSettings {
  return {
    raft: {
      id,
      electionTicks: settings.electionTicks,
      heartbeatTicks: settings.heartbeatTicks,
      leaderGoneTicksMax: 3,
      appendBytesMax: settings.appendBytesMax,
      inflightCountMax: settings.inflightCountMax,
      inflightBytesMax: settings.inflightBytesMax,
      appliedBytesMax: settings.appliedBytesMax,
      appliedCountMax: settings.appliedCountMax,
      uncommittedBytesMax: settings.uncommittedBytesMax,
      proposeBytesMax: settings.proposeBytesMax,
      readsMax: settings.readsMax,
      random,
    },
    log: { entriesMax: settings.logEntriesMax, bytesMax: settings.logBytesMax },
    requestsMax: settings.requestsMax,
    requestBytesMax: 1024 * 1024,
    largeWrites: {
      smallBytesMax: 100,
      batchBytesMax: 500,
      heldBytesMax: 5_000,
      pauseFactor: 2,
      pauseMsMax: ELECTION_MS / 4,
    },
    requestTimeoutMs: settings.requestMsMax,
    electionTimeoutMs: settings.electionTicks * TICK_MS,
    removalGraceMs: FAREWELL_MS,
    inboxMax: settings.inboxMax,
    checkpoint: { entries: settings.checkpointEntries, bytes: settings.checkpointBytes },
  }
}
