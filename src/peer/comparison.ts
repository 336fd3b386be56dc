/**
 * Wire formats and routes for comparing the data of members over the peer port. `server/health/consistency-check.ts` computes the digests
 * and acts on differences.
 *
 * `GET …/digest?index=N` responds once the tree at that index is hashed, which may take a while. Closing the connection cancels it. `POST
 * …/verdict` delivers the result of a comparison. A digest that covers different data needs a new path.
 */

import type { FastifyInstance } from 'fastify'
import * as v from 'valibot'
import { COUNT, parseWith } from '../platform/schema.ts'
import type { MemberId } from '../raft/types.ts'
import { MEMBER_ID } from './schemas.ts'

export const DIGEST_PATH = '/muster/v1/peer/digest'
export const COMPARISON_RESULT_PATH = '/muster/v1/peer/verdict'

const RESULT_BYTES_MAX = 64 * 1024
const SUMS_MAX = 1024
const COMPARISON_RESULT = v.object({ index: COUNT, groups: v.array(v.array(MEMBER_ID)) })

/** The digest of a member's data at one log index. */
export interface DigestAtIndex {
  readonly index: number
  /** SHA-256, hex. */
  readonly digest: string
  /**
   * Intermediate checksums (`sums`), one for every `spacing` nodes, for locating where two trees diverge
   * (`store/checksums/checksum-samples.ts`).
   */
  readonly spacing: number
  readonly sums: readonly number[]
}

/**
 * Why there is no digest: the member had already `passed` the index, or is `behind` and did not reach it in time. It is sent in the field
 * `missed`.
 */
export type DigestUnavailable = 'passed' | 'behind'

/** The result of comparing the members' digests. */
export interface ComparisonResult {
  readonly index: number
  /** The compared members, grouped by equal data. */
  readonly groups: readonly (readonly MemberId[])[]
}

/** The member's operations that these routes call. */
export interface ComparisonHandlers {
  /** Rejects when `signal` is aborted. */
  digestAt(index: number, signal: AbortSignal): Promise<DigestAtIndex | DigestUnavailable>
  onComparisonResult(result: ComparisonResult): void
}

export function serveComparisons(routes: FastifyInstance, handlers: ComparisonHandlers): void {
  routes.addContentTypeParser('application/json', { parseAs: 'string' }, (_, body, done) => done(null, body))
  routes.get(DIGEST_PATH, async (request, reply) => {
    const index = Number((request.query as Record<string, unknown>).index)
    const disconnected = new AbortController()
    reply.raw.once('close', () => disconnected.abort())
    const digest = await handlers.digestAt(parseWith(COUNT, index), disconnected.signal)
    return JSON.stringify(typeof digest === 'string' ? { missed: digest } : digest)
  })
  routes.post(COMPARISON_RESULT_PATH, { bodyLimit: RESULT_BYTES_MAX }, async (request) => {
    handlers.onComparisonResult(parseWith(COMPARISON_RESULT, JSON.parse(String(request.body))))
    return '{}'
  })
}

/** Throws if the text is not a valid response for `index`. */
export function parseDigest(text: string, index: number): DigestAtIndex | DigestUnavailable {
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
