/**
 * Detects whether a request comes from a web browser, for `host-whitelist.ts`.
 *
 * No single header is enough: a page that reads from its own origin without TLS sends neither `Origin` nor `Sec-Fetch-Site`, and Firefox
 * lets it set `User-Agent`.
 */
import type { IncomingHttpHeaders } from 'node:http'

export function isFromBrowser(headers: IncomingHttpHeaders): boolean {
  if (headers.origin !== undefined || headers['sec-fetch-site'] !== undefined) return true
  if (isBrowserAgent(headers['user-agent'] ?? '')) return true
  // A page can change this header, but not remove it.
  const language = headers['accept-language']
  return language !== undefined && !(language === '*' && isRuntimeFetch(headers))
}

/** Every browser's user agent starts with Mozilla. So does PowerShell's, which is not a browser. */
function isBrowserAgent(userAgent: string): boolean {
  return userAgent.startsWith('Mozilla/') && !userAgent.includes('PowerShell/')
}

/**
 * `fetch` in Node.js and Deno sends `Accept-Language: *`. Each can be recognized by a header that a page cannot set: one sends
 * `Sec-Fetch-Mode` without `Sec-Fetch-Site`, and the other offers Brotli without TLS.
 */
function isRuntimeFetch(headers: IncomingHttpHeaders): boolean {
  return headers['sec-fetch-mode'] !== undefined || /\bbr\b/.test(headers['accept-encoding'] ?? '')
}
