/**
 * Helpers for single HTTP requests from the benchmark's own process. They have long timeouts and are never used to measure throughput.
 */
import { randomBytes } from 'node:crypto'
import { Agent, type Dispatcher, request } from 'undici'

/** Longer than etcd's own 7 s timeout, so that etcd's error response arrives before the client times out. */
export const REQUEST_MS_MAX = 10_000

const agent = new Agent({ headersTimeout: REQUEST_MS_MAX, bodyTimeout: REQUEST_MS_MAX, connectTimeout: REQUEST_MS_MAX })

/** The body of a write, form-encoded. `value` must need no escaping. */
export function formOf(value: string, ttlSeconds?: number): string {
  return ttlSeconds === undefined ? `value=${value}` : `value=${value}&ttl=${ttlSeconds}`
}

/** The headers of a form-encoded request. */
export const FORM_HEADERS = { 'content-type': 'application/x-www-form-urlencoded' } as const

/** Sets a key and returns the HTTP status. @throws Error if there is no response. */
export async function put(
  url: string,
  value: string,
  ttlSeconds?: number,
  dispatcher: Dispatcher = agent,
): Promise<number> {
  const response = await request(url, {
    method: 'PUT',
    headers: FORM_HEADERS,
    body: formOf(value, ttlSeconds),
    dispatcher,
  })
  await response.body.dump()
  return response.statusCode
}

/** Fetches a URL as text. @throws Error if there is no response. */
export async function getText(
  url: string,
  token?: string,
): Promise<{ readonly status: number; readonly text: string }> {
  const headers = token === undefined ? {} : { authorization: `Bearer ${token}` }
  const response = await request(url, { dispatcher: agent, headers })
  return { status: response.statusCode, text: await response.body.text() }
}

/** Fetches a URL, discards the body, and returns the status and the body's size in bytes. */
export async function getSize(url: string): Promise<{ readonly status: number; readonly bytes: number }> {
  const response = await request(url, { dispatcher: agent })
  let bytes = 0
  for await (const chunk of response.body) bytes += (chunk as Buffer).length
  return { status: response.statusCode, bytes }
}

/** Returns a random value of the given size that does not compress and needs no escaping in a form or in JSON. */
export function randomValue(bytes: number): string {
  return randomBytes(bytes).toString('base64url').slice(0, bytes)
}
