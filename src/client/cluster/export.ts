/**
 * Streams all keys as a JSON listing, from muster's export endpoint or else from the v2 API, and detects truncation.
 */
import type { Writable } from 'node:stream'
import { pipeline } from 'node:stream/promises'
import { ApiError } from '../errors.ts'
import type { CallOptions } from '../keys/key-options.ts'
import { toBodyError } from '../keys/listing-stream.ts'
import type { Http } from '../transport/http.ts'
import type { StreamingResponse } from '../transport/transport.ts'

/** The summary of a finished export. */
export interface ExportSummary {
  /** The store index of the export. */
  readonly index: number
  readonly clusterId: string
  /** Whether hidden keys are included. */
  readonly hidden: boolean
  /** The size of the export. */
  readonly bytes: number
}

/** A server can take this long to prepare a listing of a million keys before it sends the first byte. */
const EXPORT_TIMEOUT_MS = 180_000

/** See `MusterClient.snapshot`. */
export async function exportTo(http: Http, destination: Writable, options: CallOptions): Promise<ExportSummary> {
  const call = { ...options, timeoutMs: options.timeoutMs ?? EXPORT_TIMEOUT_MS }
  const { response, hidden } = await openExport(http, call)
  let bytes = 0
  async function* countedChunks(): AsyncGenerator<Buffer, void, void> {
    try {
      for await (const chunk of response.body as AsyncIterable<Buffer>) {
        bytes += chunk.length
        yield chunk
      }
    } catch (error) {
      throw toBodyError(error, response.endpoint, http, options.signal)
    }
  }
  await pipeline(countedChunks(), destination)
  return { index: response.index, clusterId: response.clusterId, hidden, bytes }
}

async function openExport(http: Http, call: CallOptions): Promise<{ response: StreamingResponse; hidden: boolean }> {
  try {
    return { response: await http.open({ ...call, method: 'GET', target: '/muster/v1/export?path=/' }), hidden: true }
  } catch (error) {
    if (!(error instanceof ApiError) || ![401, 403, 404].includes(error.status)) throw error
  }
  return { response: await http.open({ ...call, method: 'GET', target: '/v2/keys/?recursive=true' }), hidden: false }
}
