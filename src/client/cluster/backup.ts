/**
 * Everything that a muster holds, as a file.
 *
 * Owns: asking for it, and telling an answer that was cut. Leaves to others: the file's form, which nobody needs to know who keeps it.
 */

import type { CallOptions } from '../keys/key-options.ts'
import { cutOr } from '../keys/listing-stream.ts'
import type { Http } from '../transport/http.ts'

export interface BackupOptions extends CallOptions {
  /** Take what the server has, though no leader confirms that it is the latest: for a cluster that has lost its majority. */
  readonly isLocal?: boolean
}

/** A file on its way. */
export interface OpenBackup {
  /** Store index of everything in it. */
  readonly index: number
  readonly clusterId: string
  /** Which server gives it. */
  readonly endpoint: string
  /** To be read once. @throws ClientError when it is cut. */
  readonly bytes: AsyncIterable<Buffer>
}

/** For the first byte, and between two. Milliseconds. */
const IDLE_MS_MAX = 60_000

/** See `ClusterClient.openBackup`. */
export async function openBackup(http: Http, { isLocal = false, ...call }: BackupOptions): Promise<OpenBackup> {
  const timeoutMs = call.timeoutMs ?? IDLE_MS_MAX
  const target = `/muster/v1/snapshot${isLocal ? '?quorum=false' : ''}`
  const { index, clusterId, endpoint, body } = await http.open({ ...call, method: 'GET', target, timeoutMs })
  // Whoever reads hears of it; before that nobody does, and an error without a listener would end the program.
  body.on('error', () => undefined)
  async function* bytes(): AsyncGenerator<Buffer, void, void> {
    try {
      yield* body as AsyncIterable<Buffer>
    } catch (error) {
      throw cutOr(error, endpoint, http, call.signal)
    }
  }
  return { index, clusterId, endpoint, bytes: bytes() }
}
