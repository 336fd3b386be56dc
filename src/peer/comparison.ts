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
import { type MemberId, memberId } from '../raft/types.ts'

export const DIGEST_PATH = '/muster/v1/peer/digest'
export const VERDICT_PATH = '/muster/v1/peer/verdict'

const VERDICT_BYTES_MAX = 64 * 1024
const SUMS_MAX = 1024

/** What a member holds at one index of the log. */
export interface TreeDigest {
  readonly index: number
  /** SHA-256, hex. */
  readonly digest: string
  /** Sums on the way, for finding where two trees part (`store/checksums/landmarks.ts`). */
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
    const answer = await port.digestAt(checkIndex(index), gone.signal)
    return JSON.stringify(typeof answer === 'string' ? { missed: answer } : answer)
  })
  routes.post(VERDICT_PATH, { bodyLimit: VERDICT_BYTES_MAX }, async (request) => {
    port.judged(parseVerdict(String(request.body)))
    return '{}'
  })
}

/** @throws TypeError when this is no answer to a question about `index`. */
export function parseDigest(text: string, index: number): TreeDigest | Missed {
  const answer = JSON.parse(text) as Partial<TreeDigest> & { readonly missed?: unknown }
  if (answer.missed === 'passed' || answer.missed === 'behind') return answer.missed
  const { digest, spacing, sums } = answer
  const isWhole =
    answer.index === index &&
    typeof digest === 'string' &&
    /^[0-9a-f]{64}$/.test(digest) &&
    Number.isSafeInteger(spacing) &&
    Number.isInteger(Math.log2(spacing as number)) &&
    Array.isArray(sums) &&
    sums.length <= SUMS_MAX &&
    sums.every(Number.isSafeInteger)
  if (!isWhole) throw new TypeError('this is no digest of that index')
  return { index, digest, spacing: spacing as number, sums }
}

/** @throws TypeError when it is none. */
function parseVerdict(text: string): Verdict {
  const { index, groups } = JSON.parse(text) as { readonly index?: unknown; readonly groups?: unknown }
  if (!Array.isArray(groups) || !groups.every(Array.isArray)) throw new TypeError('a verdict has groups of members')
  return { index: checkIndex(index), groups: groups.map((group: unknown[]) => group.map((id) => memberId(String(id)))) }
}

function checkIndex(index: unknown): number {
  if (!Number.isSafeInteger(index) || (index as number) < 0) throw new TypeError('an index is a whole number')
  return index as number
}
