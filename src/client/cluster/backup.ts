/**
 * Downloads a backup of a muster cluster as an opaque byte stream, and detects truncation.
 */

import type { CallOptions } from '../keys/key-options.ts'
import { toBodyError } from '../keys/listing-stream.ts'
import type { Http } from '../transport/http.ts'

export interface BackupOptions extends CallOptions {
  /** Use the server's local data without confirmation by a leader, for a cluster that has lost its majority. */
  readonly isLocal?: boolean
}

/** A backup that is being downloaded. */
export interface OpenBackup {
  /** Store index of everything in it. */
  readonly index: number
  readonly clusterId: string
  /** The server that sends it. */
  readonly endpoint: string
  /** Can be iterated once. @throws ClientError if the download is cut off. */
  readonly bytes: AsyncIterable<Buffer>
}

/** The timeout for the first byte, and between chunks. */
const IDLE_MS_MAX = 60_000

/** See `ClusterClient.openBackup`. */
export async function openBackup(http: Http, { isLocal = false, ...call }: BackupOptions): Promise<OpenBackup> {
  const timeoutMs = call.timeoutMs ?? IDLE_MS_MAX
  const target = `/muster/v1/snapshot${isLocal ? '?quorum=false' : ''}`
  const { index, clusterId, endpoint, body } = await http.open({ ...call, method: 'GET', target, timeoutMs })
  // The reader gets errors by iterating. Until it starts, an error event without a listener would crash the process.
  body.on('error', () => undefined)
  async function* bytes(): AsyncGenerator<Buffer, void, void> {
    try {
      yield* body as AsyncIterable<Buffer>
    } catch (error) {
      throw toBodyError(error, endpoint, http, call.signal)
    }
  }
  return { index, clusterId, endpoint, bytes: bytes() }
}
