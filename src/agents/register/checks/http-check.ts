/**
 * A health probe that sends an HTTP request and checks the status code.
 *
 * Each probe opens a new connection, as a new client would. The body is never reported, because a health page may echo the request and its
 * secrets.
 */

import { once } from 'node:events'
import http, { type IncomingMessage } from 'node:http'
import https from 'node:https'
import { dnsCache } from '../../../platform/dns-cache.ts'
import { publicReason } from '../../../platform/public-reason.ts'
import { failureOf, tlsOf } from './connection.ts'
import type { HttpTarget } from './http-target.ts'
import type { CheckResult } from './result.ts'

/** Up to this much of the body is read, so that the service can finish its response. Then the connection is closed. */
const BODY_BYTES_MAX = 64 * 1024

/** Sends one request. Never rejects. Redirects are not followed, since a service that sends one is alive. */
export async function checkHttp(target: HttpTarget, signal: AbortSignal): Promise<CheckResult> {
  try {
    const code = await fetchStatus(target, signal)
    const passes = target.statuses?.some(([first, last]) => code >= first && code <= last) ?? code < 400
    return { status: passes ? 'passing' : code === 429 ? 'warning' : 'critical', reason: publicReason`status ${code}` }
  } catch (error) {
    return { status: 'critical', ...failureOf(error, signal.aborted) }
  }
}

async function fetchStatus(target: HttpTarget, signal: AbortSignal): Promise<number> {
  const { method = 'GET', serverName } = target
  const url = Object.assign(new URL(target.url), { username: '', password: '' })
  const host = serverName === undefined ? {} : { host: url.port === '' ? serverName : `${serverName}:${url.port}` }
  const headers = { 'user-agent': 'muster-check', connection: 'close', ...host, ...target.headers }
  const options = { method, headers, signal, agent: false, lookup: dnsCache.lookupInstance }
  const request =
    url.protocol === 'https:' ? https.request(url, { ...options, ...tlsOf(target) }) : http.request(url, options)
  try {
    // The error listener stays attached, because a destroyed connection can still emit errors.
    request.on('error', () => {}).end()
    const [response] = (await once(request, 'response', { signal })) as [IncomingMessage]
    await skipBody(response)
    signal.throwIfAborted()
    return response.statusCode ?? 0
  } finally {
    request.destroy()
  }
}

/** Reads and discards the body. Errors are ignored, since only the status code counts. */
function skipBody(response: IncomingMessage): Promise<void> {
  return new Promise((done) => {
    let bytes = 0
    response.on('error', () => {}).on('close', done)
    response.on('data', ({ length }: Buffer) => {
      bytes += length
      if (bytes > BODY_BYTES_MAX) response.destroy()
    })
  })
}
