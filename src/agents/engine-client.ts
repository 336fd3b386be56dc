/** Sends requests to Docker or Podman, each on a new connection. */

import { Client } from 'undici'
import type { EngineTarget } from './engine-target.ts'

const RESPONSE_BYTES_MAX = 64 * 1024 * 1024

export interface EngineRequest {
  readonly method: 'GET' | 'POST'
  readonly path: string
  readonly timeoutMs: number
  readonly signal?: AbortSignal
}

export async function requestEngine(
  { origin, options }: EngineTarget,
  { timeoutMs, ...request }: EngineRequest,
): Promise<{ readonly status: number; readonly text: string }> {
  const limits = { headersTimeout: timeoutMs, bodyTimeout: timeoutMs, maxResponseSize: RESPONSE_BYTES_MAX }
  const client = new Client(origin, { ...options, ...limits })
  try {
    const { statusCode, body } = await client.request(request)
    return { status: statusCode, text: await body.text() }
  } finally {
    await client.destroy()
  }
}
