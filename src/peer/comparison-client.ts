/**
 * Asking another member for the digest of its data, and telling it what came of it.
 *
 * Owns: the connection, for one comparison. Leaves to others: whom to ask and when (`server/health/consistency-check.ts`).
 */
import type { Client } from 'undici'
import type { MemberId } from '../raft/types.ts'
import {
  COMPARISON_HEADER,
  COMPARISON_KIND,
  DIGEST_PATH,
  type Missed,
  parseDigest,
  type TreeDigest,
  VERDICT_PATH,
  type Verdict,
} from './comparison.ts'
import { openClient } from './dial.ts'
import { greetingHeaders } from './handshake.ts'
import type { PeerIdentity, PeerTls } from './options.ts'

const ANSWER_BYTES_MAX = 64 * 1024
/** For everything but digests, milliseconds. */
const ANSWER_MS_MAX = 2000

export interface ReachOptions {
  readonly id: MemberId
  readonly urls: readonly string[]
  readonly identity: PeerIdentity
  readonly tls: PeerTls | undefined
}

export class ComparisonClient {
  readonly id: MemberId
  readonly #client: Client
  readonly #headers: Record<string, string>

  private constructor(client: Client, { id, identity }: ReachOptions) {
    this.id = id
    this.#client = client
    this.#headers = greetingHeaders(identity, id)
  }

  /** Connects. Undefined: it cannot be reached, or is of a release that compares nothing, or something else. */
  static async reach(options: ReachOptions): Promise<ComparisonClient | undefined> {
    for (const url of options.urls) {
      let client: Client | undefined
      try {
        client = openClient(url, options.tls, ANSWER_BYTES_MAX)
        const signal = AbortSignal.timeout(ANSWER_MS_MAX)
        const { headers, body } = await client.request({ path: '/version', method: 'GET', signal })
        await body.text()
        if (headers[COMPARISON_HEADER] === COMPARISON_KIND) return new ComparisonClient(client, options)
      } catch {
        // Perhaps at its next URL.
      }
      await client?.destroy().catch(() => {})
    }
    return undefined
  }

  /** Rejects when there is no answer, or none that makes sense. */
  async digestAt(index: number, signal: AbortSignal): Promise<TreeDigest | Missed> {
    const path = `${DIGEST_PATH}?index=${index}`
    const { body } = await this.#client.request({ path, method: 'GET', headers: this.#headers, signal })
    return parseDigest(await body.text(), index)
  }

  /** It may not arrive: there will be another one. */
  async tell(verdict: Verdict): Promise<void> {
    const signal = AbortSignal.timeout(ANSWER_MS_MAX)
    const headers = { ...this.#headers, 'content-type': 'application/json' }
    const body = JSON.stringify(verdict)
    const answer = await this.#client.request({ path: VERDICT_PATH, method: 'POST', headers, body, signal })
    await answer.body.dump()
  }

  async close(): Promise<void> {
    await this.#client.destroy().catch(() => {})
  }
}
