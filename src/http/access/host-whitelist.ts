/**
 * Under which names clients may ask without TLS (`--host-whitelist` of etcd 3.4).
 *
 * Owns: the comparison and the refusal. It stops pages of a browser that make a name of theirs point at a member (DNS rebinding,
 * CVE-2018-5702); such a page cannot have a certificate for the name, so TLS needs no list. Leaves to others: which requests are a
 * browser's (`browsers.ts`).
 */

import type { IncomingMessage } from 'node:http'
import { isIP } from 'node:net'
import { hostname } from 'node:os'
import type { TLSSocket } from 'node:tls'
import { send, TEXT_PAIRS } from '../response/send.ts'
import type { Listener } from '../routing/request-listener.ts'
import { isOfBrowser } from './browsers.ts'
import type { Cors } from './cors.ts'

/** What lets a browser in where there is no list. */
export interface BrowserAccess {
  /** What this server is called, beside addresses, `localhost` and the machine's name. */
  readonly ownNames?: readonly string[] | undefined
  /** Whether its certificate is valid for a name, which is then its own too. */
  readonly hasCertificateFor?: ((name: string) => boolean) | undefined
  /** Whether the request has a valid login. A foreign page has none, but it can send any header, so the login has to be verified. */
  readonly checkLogin?: (request: IncomingMessage, done: (isValid: boolean) => void) => void
  /** A page that `--cors` allows needs no trick to get here, so it may use any name. */
  readonly cors?: Cors
}

/**
 * Lets requests through that name a host of the list. Without a list only browsers without a login are checked, at every address: a port
 * that a container publishes on loopback does not look like loopback from inside.
 *
 * @param hosts names as they stand, without ports; with `*`: any. Then `listener` itself comes back.
 */
export function onlyHosts(hosts: readonly string[], listener: Listener, forBrowsers: BrowserAccess = {}): Listener {
  if (hosts.includes('*')) return listener
  const refusalOf = hosts.length === 0 ? browsersByOwnNames(forBrowsers) : allByList(hosts)
  const checkLogin = hosts.length === 0 ? forBrowsers.checkLogin : undefined
  return (request, response) => {
    const refusal = (request.socket as TLSSocket).encrypted === true ? undefined : refusalOf(request)
    if (refusal === undefined) return listener(request, response)
    const decide = (hasLogin: boolean): void => {
      if (hasLogin) return listener(request, response)
      request.resume()
      send(response, 421, TEXT_PAIRS, refusal)
    }
    if (checkLogin === undefined || request.headers.authorization === undefined) decide(false)
    else checkLogin(request, decide)
  }
}

/** Whether every client has to name a host of this list, and not browsers alone. */
export function bindsEveryClient(hosts: readonly string[]): boolean {
  return hosts.length > 0 && !hosts.includes('*')
}

/** What a request is refused with; undefined: it may pass. */
type Rule = (request: IncomingMessage) => string | undefined

function allByList(hosts: readonly string[]): Rule {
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

function browsersByOwnNames({ ownNames = [], hasCertificateFor, cors }: BrowserAccess): Rule {
  const own = new Set(['localhost', hostname(), ...ownNames].map(comparable))
  /** The last one that passed: nearly all requests name the same. */
  let ownHost: string | undefined = 'localhost'
  return (request) => {
    if (request.headers.host === ownHost) return undefined
    if (!isOfBrowser(request.headers)) return undefined
    if (cors !== undefined && cors.pairs(request).length > 0) return undefined
    const host = hostName(request)
    const name = comparable(host)
    // No DNS server has a say in where an address leads, or a name below `localhost` (RFC 6761).
    if (own.has(name) || isIP(name) !== 0 || name.endsWith('.localhost') || hasCertificateFor?.(name)) {
      ownHost = request.headers.host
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

function comparable(name: string): string {
  return name.toLowerCase().replace(/\.$/, '')
}
