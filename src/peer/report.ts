/**
 * Wire formats and routes for the status reports that members exchange for cluster monitoring. The metrics come from
 * `server/metrics/recent-stats.ts`.
 *
 * `GET …/report?since=MS` returns a member's status, with its metrics after that time. `POST …/hand-over` makes a leader transfer
 * leadership. A member advertises these routes in a response header, because a member without them would log a warning for each such
 * request.
 */

import type { FastifyInstance } from 'fastify'
import * as v from 'valibot'
import { parseWith } from '../platform/schema.ts'
import type { MemberId } from '../raft/types.ts'
import { MEMBER_ID } from './schemas.ts'

export const REPORT_PATH = '/muster/v1/peer/report'
export const LEADER_TRANSFER_PATH = '/muster/v1/peer/hand-over'

/** Samples of each metric in one response: an hour's worth, with some margin. */
const SAMPLES_MAX = 1024
/** The most alarms, followers or refused registrations that are accepted in one response. */
const ITEMS_MAX = 64
const TEXT_CHARS_MAX = 2000

/** The metrics in each sample. Times are in milliseconds, and rates are per second. */
export const METRIC_NAMES = [
  'reads',
  'writes',
  /** Mean latency of a request. */
  'requestMs',
  /** The longest event loop delay. */
  'loopMs',
  /** CPU usage, where 1 is one full core. */
  'processor',
  'memoryBytes',
  'dataBytes',
  'connections',
  'watchers',
  /** Entries of its log that a member has not applied yet. */
  'pending',
  'syncs',
  'syncMs',
] as const
export type ReportMetricName = (typeof METRIC_NAMES)[number]

const NUMBER_OR_NULL = v.nullable(v.number())
const TEXT = v.pipe(
  v.string(),
  v.transform((text) => text.slice(0, TEXT_CHARS_MAX)),
)

function listOf<Item extends v.GenericSchema>(item: Item, lengthMax: number) {
  return v.pipe(v.array(item), v.maxLength(lengthMax), v.readonly())
}

/** Evenly spaced samples. A missing sample is null. */
const METRIC_SERIES = v.object({
  /** Wall time of the first sample. */
  fromMs: v.number(),
  everyMs: v.number(),
  // A member that runs a later release may omit some metrics.
  values: v.object(mapMetrics(() => v.optional(listOf(NUMBER_OR_NULL, SAMPLES_MAX), []))),
})
export type ReportMetricSeries = v.InferOutput<typeof METRIC_SERIES>

const REFUSED_REGISTRATION = v.object({
  service: TEXT,
  address: TEXT,
  forwardedFor: v.nullable(TEXT),
  count: v.number(),
  lastMs: v.number(),
})

/** A member's own report of its status. */
const REPORT = v.object({
  role: v.picklist(['leader', 'follower', 'candidate', 'preCandidate']),
  /** The member that it follows. */
  leader: v.nullable(MEMBER_ID),
  /** Wall time at which it began to follow that leader. */
  leaderSinceMs: v.number(),
  term: v.number(),
  raftIndex: v.number(),
  storeIndex: v.number(),
  /** The last entry of its log. */
  lastIndex: v.number(),
  version: TEXT,
  startMs: v.number(),
  dataBytes: NUMBER_OR_NULL,
  /** Size and free space of the file system that holds its data. Null if unknown. */
  diskBytes: NUMBER_OR_NULL,
  diskFreeBytes: NUMBER_OR_NULL,
  alarms: listOf(v.object({ code: TEXT, text: TEXT, isWarning: v.exactOptional(v.boolean()) }), ITEMS_MAX),
  /** Why it does not serve clients yet, or null if it does. Absent if it runs 1.3.0. */
  starting: v.exactOptional(v.nullable(TEXT)),
  /**
   * Its peer port is reachable over a network without a certificate, and its options do not explicitly allow that. Absent if it runs 1.3.0.
   */
  isPeerPortOpen: v.exactOptional(v.boolean()),
  /** Not for every reader of the cluster's report. Absent if it runs 1.3.0. */
  refusedRegistrations: v.exactOptional(listOf(REFUSED_REGISTRATION, ITEMS_MAX)),
  /** On a leader: how much of the log each other member has. */
  followers: listOf(v.object({ id: MEMBER_ID, matchIndex: v.number() }), ITEMS_MAX),
  /** `now` has the latest sample of each metric, and `figures` the time series. */
  now: v.object(mapMetrics(() => v.nullish(v.number(), null))),
  figures: METRIC_SERIES,
})
export type PeerReport = Readonly<v.InferOutput<typeof REPORT>>

/** The member's operations that these routes call. */
export interface ReportHandlers {
  /** @param sinceMs Only metrics after this wall time are included. */
  report(sinceMs: number): Promise<PeerReport>
  /** Transfers leadership. Resolves with the new leader's id, or with undefined if there is no candidate or this member is not the leader. */
  transferLeadership(): Promise<MemberId | undefined>
}

export function serveReports(routes: FastifyInstance, handlers: ReportHandlers): void {
  routes.get(REPORT_PATH, async (request) => {
    const since = Number((request.query as Record<string, unknown>).since)
    return JSON.stringify(await handlers.report(Number.isFinite(since) ? since : Number.POSITIVE_INFINITY))
  })
  routes.post(LEADER_TRANSFER_PATH, async () =>
    JSON.stringify({ leader: (await handlers.transferLeadership()) ?? null }),
  )
}

/** Throws if the text is not a valid report. */
export function parseReport(text: string): PeerReport {
  return parseWith(REPORT, JSON.parse(text))
}

/** Builds a record with one value for each metric. */
export function mapMetrics<T>(make: (name: ReportMetricName) => T): Record<ReportMetricName, T> {
  return Object.fromEntries(METRIC_NAMES.map((name) => [name, make(name)])) as Record<ReportMetricName, T>
}
