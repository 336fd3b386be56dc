/**
 * Rewrites headers for forwarding: drops hop-by-hop headers (RFC 9110, 7.6.1), extends `X-Forwarded-For`, and moves a browser's `Host`. All
 * other headers keep their order and spelling.
 */

import { endToEndHeaders } from '../../platform/hop-by-hop.ts'

/** `Content-Length` is recomputed, and `Expect` is pointless because the body is already buffered. */
const DROPPED_REQUEST_HEADERS = ['content-length', 'expect']

/** Lists the ids of the proxies that a request has passed, to detect loops. */
export const PROXY_CHAIN_HEADER = 'muster-proxies'

/**
 * Returns the headers for the member, as a flat list of names and values.
 *
 * @param raw the headers as received, in the same form.
 * @param proxyId the id of this proxy.
 */
export function requestHeaders(
  raw: readonly string[],
  clientAddress: string | undefined,
  bodyBytes: number,
  proxyId: string,
): string[] {
  const kept = endToEndHeaders(raw, DROPPED_REQUEST_HEADERS)
  const pairs: string[] = []
  let forwarded = ''
  let proxyChain = ''
  for (let at = 0; at < kept.length; at += 2) {
    const name = kept[at] as string
    const value = kept[at + 1] as string
    const lower = name.toLowerCase()
    if (lower === 'x-forwarded-for') forwarded += forwarded === '' ? value : `, ${value}`
    else if (lower === PROXY_CHAIN_HEADER) proxyChain += `${value}, `
    else pairs.push(name, value)
  }
  if (clientAddress !== undefined) forwarded += forwarded === '' ? clientAddress : `, ${clientAddress}`
  if (forwarded !== '') pairs.push('X-Forwarded-For', forwarded)
  pairs.push(PROXY_CHAIN_HEADER, proxyChain + proxyId)
  if (bodyBytes > 0) pairs.push('Content-Length', `${bodyBytes}`)
  return pairs
}

/**
 * Moves a browser's `Host` to `X-Forwarded-Host`. The proxy has already checked that name, and the member would reject it as foreign. The
 * member still needs it for its CSRF check.
 */
export function withHostForwarded(raw: readonly string[]): readonly string[] {
  const names = raw.map((text, at) => (at % 2 === 0 ? text.toLowerCase() : ''))
  const at = names.indexOf('host')
  if (at < 0) return raw
  return names.includes('x-forwarded-host') ? raw.toSpliced(at, 2) : raw.with(at, 'X-Forwarded-Host')
}
