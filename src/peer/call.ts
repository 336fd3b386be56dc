/** Requests to a peer port, other than the streams of messages and snapshots. */
import { addAbortListener } from 'node:events'
import type { IncomingHttpHeaders } from 'node:http'
import type { Client } from 'undici'
import { openClient } from './dial.ts'
import type { PeerTls } from './options.ts'

/** Enough for a list of some 20,000 members. */
const RESPONSE_BYTES_MAX = 4 * 1024 * 1024
/** Keeps abandoned connection attempts from piling up. */
const CONNECT_MS_MAX = 5_000

export interface PeerRequest {
  readonly method: 'GET' | 'POST'
  readonly path: string
  readonly headers?: Record<string, string>
  readonly body?: string
  readonly signal: AbortSignal
}

export interface PeerResponse {
  readonly status: number
  readonly headers: IncomingHttpHeaders
  readonly text: string
}

export function connectTo(url: string, tls: PeerTls | undefined): Client {
  return openClient(url, tls, RESPONSE_BYTES_MAX, CONNECT_MS_MAX)
}

/** Sends one request. An abort destroys `client`, so that no unfinished connection attempt outlives it. */
export async function sendPeerRequest(client: Client, { signal, ...request }: PeerRequest): Promise<PeerResponse> {
  using _abort = addAbortListener(signal, () => void client.destroy(new Error('it did not answer in time')))
  const { statusCode, headers, body } = await client.request(request)
  return { status: statusCode, headers, text: await body.text() }
}

/** Sends one request on a new connection, and closes the connection. */
export async function callPeer(url: string, tls: PeerTls | undefined, request: PeerRequest): Promise<PeerResponse> {
  request.signal.throwIfAborted()
  const client = connectTo(url, tls)
  try {
    return await sendPeerRequest(client, request)
  } finally {
    await client.destroy()
  }
}
