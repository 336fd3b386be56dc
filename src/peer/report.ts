/**
 * What members tell each other of themselves over the peer port, for whoever looks at the cluster.
 *
 * Owns: the shapes on the wire, the check of everything received, and the routes that answer. Leaves to others: where the metrics come from
 * (`server/metrics/recent-stats.ts`); asking (`report-client.ts`).
 *
 * `GET …/report?since=MS` tells how a member is, with its metrics after that time. `POST …/hand-over` asks a leader to let another member lead.
 * Every answer of a port that knows these routes has a header that says so: one that does not would log each request as a stranger's.
 */
import type { FastifyInstance } from 'fastify'
import { type MemberId, memberId } from '../raft/types.ts'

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

/** Samples at equal distances; null where there is none. */
export interface Figures {
  /** Wall time of the first sample. */
  readonly fromMs: number
  readonly everyMs: number
  readonly values: Readonly<Record<FigureName, readonly (number | null)[]>>
}

const ROLES = ['leader', 'follower', 'candidate', 'preCandidate'] as const

/** How a member is, in its own words. */
export interface MemberReport {
  readonly role: (typeof ROLES)[number]
  /** Whom it follows. Null: nobody. */
  readonly leader: MemberId | null
  /** Wall time at which that began. */
  readonly leaderSinceMs: number
  readonly term: number
  readonly raftIndex: number
  readonly storeIndex: number
  /** The last entry of its log. */
  readonly lastIndex: number
  readonly version: string
  readonly startMs: number
  readonly dataBytes: number | null
  /** Of the file system that its data are on. Null: not known. */
  readonly diskBytes: number | null
  readonly diskFreeBytes: number | null
  readonly alarms: readonly { readonly code: string; readonly text: string; readonly isWarning?: boolean }[]
  /** Why it does not serve clients yet. Null: it does. Missing: it runs 1.3.0. */
  readonly starting?: string | null
  /** A network reaches its peer port without a certificate, and its options do not accept that. Missing: it runs 1.3.0. */
  readonly isPeerPortOpen?: boolean
  /** On a leader: how much of the log each other member has. */
  readonly followers: readonly { readonly id: MemberId; readonly matchIndex: number }[]
  /** The latest sample of each metric. */
  readonly now: Readonly<Record<FigureName, number | null>>
  readonly figures: Figures
}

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

/** @throws TypeError when this is no report. */
export function parseReport(text: string): MemberReport {
  const report = objectOf(JSON.parse(text))
  const role = ROLES.find((name) => name === report.role)
  if (role === undefined) throw new TypeError('a member has a role')
  const now = objectOf(report.now)
  return {
    role,
    leader: report.leader === null ? null : memberId(textOf(report.leader)),
    leaderSinceMs: numberOf(report.leaderSinceMs),
    term: numberOf(report.term),
    raftIndex: numberOf(report.raftIndex),
    storeIndex: numberOf(report.storeIndex),
    lastIndex: numberOf(report.lastIndex),
    version: textOf(report.version),
    startMs: numberOf(report.startMs),
    dataBytes: numberOrNull(report.dataBytes),
    diskBytes: numberOrNull(report.diskBytes),
    diskFreeBytes: numberOrNull(report.diskFreeBytes),
    alarms: itemsOf(report.alarms, ITEMS_MAX).map((alarm) => {
      const { code, text, isWarning } = objectOf(alarm)
      return { code: textOf(code), text: textOf(text), ...(isWarning === true && { isWarning }) }
    }),
    ...(report.starting !== undefined && { starting: report.starting === null ? null : textOf(report.starting) }),
    ...(typeof report.isPeerPortOpen === 'boolean' && { isPeerPortOpen: report.isPeerPortOpen }),
    followers: itemsOf(report.followers, ITEMS_MAX).map((follower) => {
      const { id, matchIndex } = objectOf(follower)
      return { id: memberId(textOf(id)), matchIndex: numberOf(matchIndex) }
    }),
    now: eachFigure((name) => numberOrNull(now[name] ?? null)),
    figures: parseFigures(objectOf(report.figures)),
  }
}

function parseFigures({ fromMs, everyMs, values }: Record<string, unknown>): Figures {
  const columns = objectOf(values)
  return {
    fromMs: numberOf(fromMs),
    everyMs: numberOf(everyMs),
    // A member of a later release may not have all of them any more.
    values: eachFigure((name) => itemsOf(columns[name] ?? [], SAMPLES_MAX).map(numberOrNull)),
  }
}

/** A record with something for each metric. */
export function eachFigure<T>(make: (name: FigureName) => T): Record<FigureName, T> {
  return Object.fromEntries(FIGURE_NAMES.map((name) => [name, make(name)])) as Record<FigureName, T>
}

function objectOf(value: unknown): Record<string, unknown> {
  if (typeof value !== 'object' || value === null) throw new TypeError('there is a part missing')
  return value as Record<string, unknown>
}

function itemsOf(value: unknown, most: number): readonly unknown[] {
  if (!Array.isArray(value) || value.length > most) throw new TypeError(`this is no list of up to ${most}`)
  return value
}

function numberOf(value: unknown): number {
  if (typeof value !== 'number') throw new TypeError('this is no number')
  return value
}

function numberOrNull(value: unknown): number | null {
  return value === null ? null : numberOf(value)
}

function textOf(value: unknown): string {
  if (typeof value !== 'string') throw new TypeError('this is no text')
  return value.slice(0, TEXT_CHARS_MAX)
}
