/**
 * Asking another member how it is, and a leader to let another one lead.
 *
 * Owns: the connection to that member, which is kept while questions follow each other. Leaves to others: whom to ask and when
 * (`server/cluster/cluster-view.ts`).
 */
import { addAbortListener } from 'node:events'
import type { Client } from 'undici'
import { type MemberId, memberId } from '../raft/types.ts'
import type { ReachOptions } from './comparison-client.ts'
import { openClient } from './dial.ts'
import { greetingHeaders } from './handshake.ts'
import { HAND_OVER_PATH, type MemberReport, parseReport, REPORT_HEADER, REPORT_KIND, REPORT_PATH } from './report.ts'
import { parseVitals, type Vitals, vitalsPath } from './vitals.ts'

/** An hour of metrics is about 70 KB. */
const ANSWER_BYTES_MAX = 512 * 1024
/** Longer than any caller waits. It only keeps abandoned connection attempts from piling up. */
const CONNECT_MS_MAX = 5_000

/** Why there is no report. `older`: its release does not know the question. */
export type Silence = 'silent' | 'older'

export class ReportClient {
  readonly #options: ReachOptions
  #client: Client | undefined

  constructor(options: ReachOptions) {
    this.#options = options
  }

  /** Never rejects, and answers within `msMax`. */
  async report(sinceMs: number, msMax: number): Promise<MemberReport | Silence> {
    return this.#ask('GET', `${REPORT_PATH}?since=${sinceMs}`, parseReport, msMax)
  }

  /** Who leads now; null: nobody could take over. */
  async handOver(msMax: number): Promise<{ readonly leader: MemberId | null } | Silence> {
    return this.#ask('POST', HAND_OVER_PATH, parseHandOver, msMax)
  }

  /** Tells it how much room there is here and what time it is, and hears the same. */
  async exchange(vitals: Vitals, msMax: number): Promise<Vitals | Silence> {
    return this.#ask('POST', vitalsPath(vitals), parseVitals, msMax)
  }

  async close(): Promise<void> {
    const client = this.#client
    this.#client = undefined
    await client?.destroy().catch(() => {})
  }

  async #ask<T>(method: 'GET' | 'POST', path: string, parse: (text: string) => T, msMax: number): Promise<T | Silence> {
    const signal = AbortSignal.timeout(msMax)
    try {
      if (this.#client === undefined) {
        const reached = await this.#reach(signal)
        if (typeof reached === 'string') return reached
        this.#client = reached
      }
      using _deadline = destroyOnAbort(this.#client, signal)
      const headers = greetingHeaders(this.#options.identity, this.#options.id)
      const { statusCode, body } = await this.#client.request({ path, method, headers, signal })
      const text = await body.text()
      if (statusCode === 200) return parse(text)
    } catch {
      // It is down, too slow, or somebody else's server: told by the answer.
    }
    // Perhaps it has moved, or has another certificate.
    await this.close()
    return 'silent'
  }

  async #reach(signal: AbortSignal): Promise<Client | Silence> {
    const { urls, tls } = this.#options
    let silence: Silence = 'silent'
    for (const url of urls) {
      let client: Client | undefined
      try {
        client = openClient(url, tls, ANSWER_BYTES_MAX, CONNECT_MS_MAX)
        using _deadline = destroyOnAbort(client, signal)
        const { statusCode, headers, body } = await client.request({ path: '/version', method: 'GET', signal })
        await body.dump()
        if (headers[REPORT_HEADER] === REPORT_KIND) return client
        if (statusCode === 200) silence = 'older'
      } catch {
        // Perhaps at its next URL.
      }
      await client?.destroy().catch(() => {})
    }
    return silence
  }
}

/** undici ignores a request's signal while it connects, and connecting to a machine that is gone takes minutes. */
function destroyOnAbort(client: Client, signal: AbortSignal): Disposable {
  return addAbortListener(signal, () => void client.destroy().catch(() => {}))
}

/** @throws TypeError when this is no answer. */
function parseHandOver(text: string): { readonly leader: MemberId | null } {
  const { leader } = JSON.parse(text) as { readonly leader?: unknown }
  return { leader: leader === null ? null : memberId(String(leader)) }
}
