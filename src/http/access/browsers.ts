/**
 * Whether a request comes from a web browser.
 *
 * Owns: the signs. A page that reads from its own origin without TLS sends neither `StateOrigin` nor `Sec-Fetch-Site`, and Firefox lets it
 * set `User-Agent`. So no one header tells, and several are looked at. Leaves to others: what follows from it (`host-whitelist.ts`).
 */
import type { IncomingHttpHeaders } from 'node:http'

export function isOfBrowser(headers: IncomingHttpHeaders): boolean {
  if (headers.origin !== undefined || headers['sec-fetch-site'] !== undefined) return true
  if (isBrowserAgent(headers['user-agent'] ?? '')) return true
  // A page can change this header, but not remove it.
  const language = headers['accept-language']
  return language !== undefined && !(language === '*' && isFetchOfRuntime(headers))
}

/** Every browser calls itself Mozilla. So does PowerShell, which is none. */
function isBrowserAgent(userAgent: string): boolean {
  return userAgent.startsWith('Mozilla/') && !userAgent.includes('PowerShell/')
}

/**
 * `fetch` of Node.js and Deno sends `Accept-Language: *`. Both show by a header that no page can set that they are no browser: one sends
 * `Sec-Fetch-Mode` without `Sec-Fetch-Site`, the other offers Brotli without TLS.
 */
function isFetchOfRuntime(headers: IncomingHttpHeaders): boolean {
  return headers['sec-fetch-mode'] !== undefined || /\bbr\b/.test(headers['accept-encoding'] ?? '')
}
