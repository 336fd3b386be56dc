/**
 * Comparing data over the peer port: what is asked and answered, and the routes that answer.
 *
 * Owns: the shapes on the wire, the check of everything received. Leaves to others: digests, and what a difference means
 * (`server/health/consistency-check.ts`); asking (`client.ts`).
 *
 * `GET …/digest?index=N` is answered when the tree at that index is digested, which may take a while; who hangs up wants it no
 * more. `POST …/verdict` tells what a comparison came to. A digest that covers something else needs another path.
 */

import type { FastifyInstance } from 'fastify'
import * as v from 'valibot'
import { COUNT, parseWith } from '../platform/schema.ts'
import type { MemberId } from '../raft/types.ts'
import { MEMBER_ID } from './schemas.ts'

export const DIGEST_PATH = '/muster/v1/peer/digest'
export const VERDICT_PATH = '/muster/v1/peer/verdict'

const VERDICT_BYTES_MAX = 64 * 1024
const SUMS_MAX = 1024
const VERDICT = v.object({ index: COUNT, groups: v.array(v.array(MEMBER_ID)) })

/** What a member holds at one index of the log. */
export interface TreeDigest {
  readonly index: number
  /** SHA-256, hex. */
  readonly digest: string
  /** Sums on the way, for finding where two trees part (`store/checksums/checksum-samples.ts`). */
  readonly spacing: number
  readonly sums: readonly number[]
}

/** There is no digest: the member had already `passed` that index, or is `behind` and did not come to it in time. */
export type Missed = 'passed' | 'behind'

/** What a comparison came to. */
export interface Verdict {
  readonly index: number
  /** The members that were compared, those with equal data together. */
  readonly groups: readonly (readonly MemberId[])[]
}

/** The member behind the port. */
export interface ComparisonPort {
  /** Rejects when `signal` is aborted. */
  digestAt(index: number, signal: AbortSignal): Promise<TreeDigest | Missed>
  judged(verdict: Verdict): void
}

export function serveComparisons(routes: FastifyInstance, port: ComparisonPort): void {
  routes.addContentTypeParser('application/json', { parseAs: 'string' }, (_, body, done) => done(null, body))
  routes.get(DIGEST_PATH, async (request, reply) => {
    const index = Number((request.query as Record<string, unknown>).index)
    const gone = new AbortController()
    reply.raw.once('close', () => gone.abort())
    const answer = await port.digestAt(parseWith(COUNT, index), gone.signal)
    return JSON.stringify(typeof answer === 'string' ? { missed: answer } : answer)
  })
  routes.post(VERDICT_PATH, { bodyLimit: VERDICT_BYTES_MAX }, async (request) => {
    port.judged(parseWith(VERDICT, JSON.parse(String(request.body))))
    return '{}'
  })
}

/** Throws when this is no response about `index`. */
export function parseDigest(text: string, index: number): TreeDigest | Missed {
  const digest = v.object({
    index: v.literal(index),
    digest: v.pipe(v.string(), v.regex(/^[0-9a-f]{64}$/)),
    spacing: v.pipe(
      COUNT,
      v.check((spacing) => Number.isInteger(Math.log2(spacing))),
    ),
    sums: v.pipe(v.array(v.pipe(v.number(), v.safeInteger())), v.maxLength(SUMS_MAX)),
  })
  const response = parseWith(
    v.union([v.object({ missed: v.picklist(['passed', 'behind']) }), digest]),
    JSON.parse(text),
  )
  return 'missed' in response ? response.missed : response
}
