/**
 * Timing options, which all members must agree on, and retention options for the Raft log and the event history.
 */
import { optionGroup } from '../option.ts'

export const TIMING_ROWS = optionGroup('Timing', {
  heartbeatIntervalMs: {
    flag: 'heartbeat-interval',
    kind: 'integer',
    placeholder: 'MS',
    unit: 'milliseconds',
    defaultValue: '100',
    min: 1,
    max: 10_000,
    isClusterWide: true,
    help: 'How often the leader sends a heartbeat: about one round trip between members. Too low: needless work. Too high: --election-timeout has to grow with it.',
  },
  electionTimeoutMs: {
    flag: 'election-timeout',
    kind: 'integer',
    placeholder: 'MS',
    unit: 'milliseconds',
    defaultValue: '1000',
    min: 5,
    max: 50_000,
    isClusterWide: true,
    help: 'How long a member hears nothing from the leader before it starts an election; at least 5 heartbeats. Too low: a slow disk write causes elections. Too high: when a machine vanishes, writes wait that long.',
  },
})

export const HISTORY_ROWS = optionGroup('History', {
  snapshotCount: {
    flag: 'snapshot-count',
    kind: 'integer',
    placeholder: 'N',
    unit: 'entries',
    defaultValue: '10000',
    min: 1,
    max: 10_000_000,
    help: 'How many applied entries the log keeps for members that fall behind. A member that is further behind gets a snapshot. Too low: every hiccup takes a snapshot. Too high: more memory while a member is down. A value below 10000 also makes checkpoints more frequent.',
  },
  eventHistory: {
    flag: 'event-history',
    kind: 'integer',
    placeholder: 'N',
    unit: 'events',
    defaultValue: '100000',
    min: 1,
    max: 100_000_000,
    help: 'How many past events are kept for watchers that ask with waitIndex. etcd keeps 1000. Too low: watchers that were away get error 401. Too high: more disk.',
  },
  eventHistoryBytes: {
    flag: 'event-history-bytes',
    kind: 'integer',
    placeholder: 'BYTES',
    unit: 'bytes',
    defaultValue: '67108864',
    min: 65_536,
    max: 68_719_476_736,
    help: 'The most disk space that past events may take, in bytes. The oldest go first, whatever --event-history says.',
  },
})
