/**
 * What members tell each other of themselves over the peer port, for whoever looks at the cluster.
 *
 * Owns: the shapes on the wire, the check of everything received, and the routes that answer. Leaves to others: where the metrics come from
 * (`server/metrics/recent-stats.ts`); asking (`client.ts`).
 *
 * `GET …/report?since=MS` tells how a member is, with its metrics after that time. `POST …/hand-over` asks a leader to let another member lead.
 * Every answer of a port that knows these routes has a header that says so: one that does not would log each request as a stranger's.
 */

import type { FastifyInstance } from 'fastify'
import * as v from 'valibot'
import { parseWith } from '../platform/schema.ts'
import type { MemberId } from '../raft/types.ts'
import { MEMBER_ID } from './schemas.ts'

export const REPORT_PATH = '/muster/v1/peer/report'
export const HAND_OVER_PATH = '/muster/v1/peer/hand-over'

/** Samples of each metric in one answer: an hour, and some room. */
const SAMPLES_MAX = 1024
/** Alarms and followers that are read of one answer. */
const ITEMS_MAX = 64
const TEXT_CHARS_MAX = 2000

/** What each sample holds. Times are milliseconds, rates are by second. */
export const FIGURE_NAMES = [
  'reads',
  'writes',
  /** Mean latency of a request. */
  'requestMs',
  /** The longest that the loop kept others waiting. */
  'loopMs',
  /** Of one core: 1 is all of it. */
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
export type FigureName = (typeof FIGURE_NAMES)[number]

const NUMBER_OR_NULL = v.nullable(v.number())
const TEXT = v.pipe(
  v.string(),
  v.transform((text) => text.slice(0, TEXT_CHARS_MAX)),
)

function listOf<Item extends v.GenericSchema>(item: Item, lengthMax: number) {
  return v.pipe(v.array(item), v.maxLength(lengthMax), v.readonly())
}

/** Samples at equal distances; null where there is none. */
const FIGURES = v.object({
  /** Wall time of the first sample. */
  fromMs: v.number(),
  everyMs: v.number(),
  // A member of a later release may not have all of them any more.
  values: v.object(eachFigure(() => v.optional(listOf(NUMBER_OR_NULL, SAMPLES_MAX), []))),
})
export type Figures = v.InferOutput<typeof FIGURES>

/** How a member is, in its own words. */
const REPORT = v.object({
  role: v.picklist(['leader', 'follower', 'candidate', 'preCandidate']),
  /** The member that it follows. */
  leader: v.nullable(MEMBER_ID),
  /** Wall time at which that began. */
  leaderSinceMs: v.number(),
  term: v.number(),
  raftIndex: v.number(),
  storeIndex: v.number(),
  /** The last entry of its log. */
  lastIndex: v.number(),
  version: TEXT,
  startMs: v.number(),
  dataBytes: NUMBER_OR_NULL,
  /** Of the file system that its data are on. Null: not known. */
  diskBytes: NUMBER_OR_NULL,
  diskFreeBytes: NUMBER_OR_NULL,
  alarms: listOf(v.object({ code: TEXT, text: TEXT, isWarning: v.exactOptional(v.boolean()) }), ITEMS_MAX),
  /** Why it does not serve clients yet. Null: it does. Missing: it runs 1.3.0. */
  starting: v.exactOptional(v.nullable(TEXT)),
  /** A network reaches its peer port without a certificate, and its options do not accept that. Missing: it runs 1.3.0. */
  isPeerPortOpen: v.exactOptional(v.boolean()),
  /** On a leader: how much of the log each other member has. */
  followers: listOf(v.object({ id: MEMBER_ID, matchIndex: v.number() }), ITEMS_MAX),
  /** The latest sample of each metric. */
  now: v.object(eachFigure(() => v.nullish(v.number(), null))),
  figures: FIGURES,
})
export type MemberReport = Readonly<v.InferOutput<typeof REPORT>>

/** The member behind the port. */
export interface ReportPort {
  /** @param sinceMs Wall time after which metrics are wanted. */
  report(sinceMs: number): Promise<MemberReport>
  /** Lets another member lead. Resolves with its id; undefined: there is none that could, or this one does not lead. */
  handOver(): Promise<MemberId | undefined>
}

export function serveReports(routes: FastifyInstance, port: ReportPort): void {
  routes.get(REPORT_PATH, async (request) => {
    const since = Number((request.query as Record<string, unknown>).since)
    return JSON.stringify(await port.report(Number.isFinite(since) ? since : Number.POSITIVE_INFINITY))
  })
  routes.post(HAND_OVER_PATH, async () => JSON.stringify({ leader: (await port.handOver()) ?? null }))
}

/** Throws when this is no report. */
export function parseReport(text: string): MemberReport {
  return parseWith(REPORT, JSON.parse(text))
}

/** A record with something for each metric. */
export function eachFigure<T>(make: (name: FigureName) => T): Record<FigureName, T> {
  return Object.fromEntries(FIGURE_NAMES.map((name) => [name, make(name)])) as Record<FigureName, T>
}
