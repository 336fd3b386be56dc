/**
 * Detects cross-site request forgery (CSRF): writes that another site's page sends through the browser of a user who can reach this member.
 *
 * Any page can submit a form to any address without a preflight, and can do harm without reading the response. Browsers send headers that
 * reveal a request's origin. Other clients do not send them.
 */
import type { IncomingHttpHeaders, IncomingMessage } from 'node:http'

/** @param isAllowed Whether `--cors` lists the page's origin. */
export function isFromAnotherSite({ method, headers }: IncomingMessage, isAllowed: boolean): boolean {
  if (method === 'GET' || method === 'HEAD' || method === 'OPTIONS' || isAllowed) return false
  // Browsers send this header only over TLS or to localhost.
  const site = headers['sec-fetch-site']
  if (site !== undefined) return site !== 'same-origin' && site !== 'none'
  const { origin, host } = headers
  if (origin === undefined) return false
  // A proxy that rewrites `Host` puts the original in `X-Forwarded-Host`. A page cannot set that header without a preflight.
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
