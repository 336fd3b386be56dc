/**
 * Hints: one more line on standard error that tells the user what to do about a failure.
 *
 * Owns: the form of that line, and the hints for failures that any command can meet. Failures are recognized by their text, which is all
 * that logs and etcdctl's errors keep of them. Leaves to others: usage errors (usage-hints), TLS (the client's tls-failures).
 */
import { subscribe } from 'node:diagnostics_channel'
import { setTlsOptionNames } from '../../../src/client/transport/tls-failures.ts'
import { printable } from '../../../src/platform/printable.ts'
import { writeError } from '../../../src/platform/standard-error.ts'

/** What the user said about the cluster. The right hint depends on it. */
interface Given {
  readonly hasLogin: boolean
  /** No flag or variable names an endpoint. */
  readonly usesDefaults: boolean
  /** There is a second cluster, with flags of its own. */
  readonly hasSource: boolean
  /** Why a member refused the last request. etcdctl's messages have no place for it. */
  readonly denial?: string | undefined
}

/** Of hints that were printed, and of servers that have answered. Beyond it, a hint may be repeated or needless. */
const REMEMBERED_MAX = 100

/** So that a command that retries prints each hint once. */
const shown = new Set<string>()
/** A server that has answered once was addressed correctly: when it fails later, the user has made no mistake. */
const answered = new Set<string>()
subscribe('undici:request:headers', (message) => {
  const { request } = message as { readonly request: { readonly origin: unknown } }
  if (answered.size < REMEMBERED_MAX) answered.add(String(request.origin))
})

let given: Given = { hasLogin: false, usesDefaults: false, hasSource: false }

/** Records how this process connects, and makes the client's TLS errors name our flags instead of its options. */
export function noteConnection(facts: Partial<Given>): void {
  given = { ...given, ...facts }
  setTlsOptionNames({ ca: flagNames('ca-file'), cert: flagNames('cert-file', 'key-file') })
}

/** The line for a hint, without its line feed. Scripts and tests can tell it from etcdctl's lines by its prefix. */
export function hintLine(advice: string): string {
  return `muster: hint: ${printable(advice)}`
}

/** Prints a hint, unless there is none or it was printed before. */
export function hint(advice: string | undefined): void {
  if (advice === undefined || shown.has(advice)) return
  if (shown.size < REMEMBERED_MAX) shown.add(advice)
  writeError(`${hintLine(advice)}\n`)
}

/** What to do about the failure that a message describes, if it is a common one. */
export function adviceOn(message: string): string | undefined {
  if (/Insufficient credentials|status 401\b|status code 401\b/.test(message)) {
    if (given.denial !== undefined) return given.denial
    if (/: the user \S+ needs /.test(message)) return 'muster whoami shows your permissions; root can grant more'
    // The member has already said what is wrong with the login.
    if (/: the (token |user or the password )/.test(message)) return undefined
    return given.hasLogin && !given.hasSource
      ? 'check the password or token. If it is valid, muster whoami shows what its user may do'
      : `authentication is enabled: log in with ${flagNames('username')}${given.hasSource ? '' : ', --connection or --token-file'}`
  }
  const [, closedAt] = /(http:\/\/\S+): (?:other side closed|socket hang up|read ECONNRESET)/.exec(message) ?? []
  if (closedAt !== undefined && !answered.has(closedAt)) return httpsAdvice(closedAt)
  if (given.usesDefaults && answered.size === 0 && /ECONNREFUSED|connection refused/.test(message)) {
    return 'no endpoint was given, so this machine was tried: start musterd here, or name the cluster with --endpoints'
  }
  if (/response is invalid json|404 page not found/.test(message)) {
    return 'use a client port (usually 2379), not a peer port (2380); etcd 3.4 and 3.5 also need --enable-v2'
  }
  if (message.includes('No root user available')) return 'create it first: muster user add root'
  return undefined
}

/** For an http:// endpoint that closed the connection. A TLS port does that, but so does a member that dies. */
export function httpsAdvice(endpoint: string): string {
  return `if that port uses TLS, give the endpoint as ${endpoint.replace('http:', 'https:')}`
}

function flagNames(...names: readonly string[]): string {
  const flags = (prefix: string): string => names.map((name) => `--${prefix}${name}`).join(' and ')
  return given.hasSource ? `${flags('')} (${flags('from-')} for the source)` : flags('')
}
