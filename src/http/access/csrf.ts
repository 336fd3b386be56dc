/**
 * Changes that a page of another site asks for, in the browser of somebody who can reach this member.
 *
 * Owns: telling them apart. A form of any page may be sent to any address, without a question to that address first, and its answer need
 * not be read to do harm. Browsers say where a request comes from; programs that are none say nothing of it.
 */
import type { IncomingHttpHeaders, IncomingMessage } from 'node:http'

/** @param isAllowed whether `--cors` has the page's origin. */
export function isFromAnotherSite({ method, headers }: IncomingMessage, isAllowed: boolean): boolean {
  if (method === 'GET' || method === 'HEAD' || method === 'OPTIONS' || isAllowed) return false
  // Only sent over TLS and to this machine itself.
  const site = headers['sec-fetch-site']
  if (site !== undefined) return site !== 'same-origin' && site !== 'none'
  const { origin, host } = headers
  if (origin === undefined) return false
  // A proxy that asks under another name says which one it was; a page cannot set that header without a question first.
  const name = origin.replace(/^https?:\/\//, '')
  return name !== host && name !== headers['x-forwarded-host'] && consoleHostOf(headers) === undefined
}

/**
 * The host name in the console's address, if the console made this request. Proxies often drop the port from `Host` and
 * `X-Forwarded-Host`, and ignoring ports would let in the pages of every other server on that machine. So the console sends a header of
 * its own. A page of another origin needs a preflight for that header, and `cors.ts` never allows it.
 */
export function consoleHostOf(headers: IncomingHttpHeaders): string | undefined {
  if (headers['x-muster-console'] === undefined) return undefined
  const name = URL.parse(headers.origin ?? '')?.hostname
  const forwarded = headers['x-forwarded-host']
  if (forwarded === undefined) return name
  // Each proxy adds to the list; the first one saw the browser.
  const [first] = String(forwarded).split(',', 1)
  return URL.parse(`http://${first}`)?.hostname === name ? name : undefined
}
