/**
 * Checks the `Host` header of requests without TLS (`--host-whitelist` of etcd 3.4).
 *
 * This stops web pages that point their own DNS name at a member (DNS rebinding, CVE-2018-5702). The member has no certificate for such a
 * name, so TLS requests need no check. `browsers.ts` detects which requests come from a browser.
 */

import type { IncomingMessage } from 'node:http'
import { isIP } from 'node:net'
import { hostname } from 'node:os'
import type { TLSSocket } from 'node:tls'
import { send, TEXT_HEADERS } from '../response/send.ts'
import type { HttpListener } from '../routing/request-listener.ts'
import { isFromBrowser } from './browsers.ts'
import type { Cors } from './cors.ts'

/** The conditions under which a browser is accepted when there is no whitelist. */
export interface BrowserAccess {
  /** This server's names, in addition to IP addresses, `localhost` and the machine's host name. */
  readonly ownNames?: readonly string[] | undefined
  /** Whether the server's certificate is valid for a name. Such a name also counts as the server's own. */
  readonly hasCertificateFor?: ((name: string) => boolean) | undefined
  /** Checks whether the request has valid credentials. An attacker's page has none but can send any header, so they have to be verified. */
  readonly checkLogin?: (request: IncomingMessage, done: (isValid: boolean) => void) => void
  /** An origin that `--cors` allows already has access, so it may use any host name. */
  readonly cors?: Cors
}

/**
 * Wraps a listener so that it only gets requests whose host is on the list. Without a list, only unauthenticated browsers are checked. That
 * applies on every address, because a port that a container publishes on loopback does not appear as loopback from inside.
 *
 * @param hosts Host names without ports, compared verbatim. If the list contains `*`, `listener` is returned unchanged.
 */
export function withHostCheck(
  hosts: readonly string[],
  listener: HttpListener,
  forBrowsers: BrowserAccess = {},
): HttpListener {
  if (hosts.includes('*')) return listener
  const refusalOf = hosts.length === 0 ? browserRule(forBrowsers) : whitelistRule(hosts)
  const checkLogin = hosts.length === 0 ? forBrowsers.checkLogin : undefined
  return (request, response) => {
    const refusal = (request.socket as TLSSocket).encrypted === true ? undefined : refusalOf(request)
    if (refusal === undefined) return listener(request, response)
    const decide = (hasLogin: boolean): void => {
      if (hasLogin) return listener(request, response)
      request.resume()
      send(response, 421, TEXT_HEADERS, refusal)
    }
    if (checkLogin === undefined || request.headers.authorization === undefined) decide(false)
    else checkLogin(request, decide)
  }
}

/** Whether the whitelist applies to every client, and not only to browsers. */
export function restrictsAllClients(hosts: readonly string[]): boolean {
  return hosts.length > 0 && !hosts.includes('*')
}

/** Returns the error text for a rejected request, or undefined if the request is allowed. */
type HostRule = (request: IncomingMessage) => string | undefined

function whitelistRule(hosts: readonly string[]): HostRule {
  const allowed = new Set(hosts)
  return (request) => {
    const host = hostName(request)
    if (allowed.has(host)) return undefined
    return (
      `\nThe Host header of this request names ${JSON.stringify(host)}, which --host-whitelist does not.\n` +
      'Use TLS, or add the name to that option. It keeps web pages from reaching this server by way of their own DNS names.\n'
    )
  }
}

function browserRule({ ownNames = [], hasCertificateFor, cors }: BrowserAccess): HostRule {
  const ownHosts = new Set(['localhost', hostname(), ...ownNames].map(normalizeHost))
  /** Cached because nearly all requests have the same `Host`. */
  let lastAllowedHost: string | undefined = 'localhost'
  return (request) => {
    if (request.headers.host === lastAllowedHost) return undefined
    if (!isFromBrowser(request.headers)) return undefined
    if (cors !== undefined && cors.headersFor(request).length > 0) return undefined
    const host = hostName(request)
    const name = normalizeHost(host)
    // IP addresses and names below `localhost` (RFC 6761) are not resolved by DNS, so they cannot be rebound.
    if (ownHosts.has(name) || isIP(name) !== 0 || name.endsWith('.localhost') || hasCertificateFor?.(name)) {
      lastAllowedHost = request.headers.host
      return undefined
    }
    return (
      `\nA browser asked for ${JSON.stringify(host)}, which is not a name of this server. A web page could do that to reach your data.\n` +
      'Open it by its IP address, by an advertised name, or over TLS. If the name is yours, start the server with --host-whitelist,\n' +
      'and list that name and all other names and addresses that clients use.\n'
    )
  }
}

function hostName({ headers }: IncomingMessage): string {
  return (headers.host ?? '').replace(/:[0-9]*$/, '').replace(/^\[(.*)\]$/, '$1')
}

function normalizeHost(name: string): string {
  return name.toLowerCase().replace(/\.$/, '')
}
