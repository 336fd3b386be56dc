/**
 * Hints: an extra line on standard error that suggests how to fix a failure.
 *
 * This file formats hints and has those for failures that any command can encounter. Failures are recognized by their message, which is all
 * that logs and etcdctl-style errors keep. Hints for usage errors are in `usage-hints.ts`, and those for TLS are in the client's
 * `tls-failures.ts`.
 */
import { subscribe } from 'node:diagnostics_channel'
import { setTlsOptionNames } from '../../../src/client/transport/tls-failures.ts'
import { printable } from '../../../src/platform/printable.ts'
import { writeStderr } from '../../../src/platform/standard-error.ts'

/** How the user configured the connection. The right hint depends on it. */
interface ConnectionContext {
  readonly hasLogin: boolean
  /** No flag or variable names an endpoint. */
  readonly usesDefaultEndpoints: boolean
  /** The command also connects to a source cluster, which has its own `--from-` flags. */
  readonly hasSourceCluster: boolean
  /** The reason that a member gave for denying the last request. etcdctl's message format has no place for it. */
  readonly denialReason?: string | undefined
}

/** Size limit of the two sets below. Beyond it, a hint may be repeated or unnecessary. */
const SET_SIZE_MAX = 100

/** Lets a command that retries print each hint only once. */
const printedHints = new Set<string>()
/** A server that has responded once was addressed correctly, so a later failure is not the user's mistake. */
const respondedOrigins = new Set<string>()
subscribe('undici:request:headers', (message) => {
  const { request } = message as { readonly request: { readonly origin: unknown } }
  if (respondedOrigins.size < SET_SIZE_MAX) respondedOrigins.add(String(request.origin))
})

let context: ConnectionContext = { hasLogin: false, usesDefaultEndpoints: false, hasSourceCluster: false }

/** Records how this process connects, and makes the client's TLS errors name our flags instead of its options. */
export function setHintContext(update: Partial<ConnectionContext>): void {
  context = { ...context, ...update }
  setTlsOptionNames({ ca: flagNames('ca-file'), cert: flagNames('cert-file', 'key-file') })
}

/** Formats a hint, without a line feed. The prefix lets scripts and tests distinguish it from etcdctl's output. */
export function hintLine(advice: string): string {
  return `muster: hint: ${printable(advice)}`
}

/** Prints a hint, unless there is none or it was printed before. */
export function printHint(advice: string | undefined): void {
  if (advice === undefined || printedHints.has(advice)) return
  if (printedHints.size < SET_SIZE_MAX) printedHints.add(advice)
  writeStderr(`${hintLine(advice)}\n`)
}

/** Returns the hint for an error message, if it describes a common failure. */
export function hintForError(message: string): string | undefined {
  if (/Insufficient credentials|status 401\b|status code 401\b/.test(message)) {
    if (context.denialReason !== undefined) return context.denialReason
    if (/: the user \S+ needs /.test(message)) return 'muster whoami shows your permissions; root can grant more'
    // The member's message already explains why the login failed.
    if (/: the (token |user or the password )/.test(message)) return undefined
    return context.hasLogin && !context.hasSourceCluster
      ? 'check the password or token. If it is valid, muster whoami shows what its user may do'
      : `authentication is enabled: log in with ${flagNames('username')}${context.hasSourceCluster ? '' : ', --connection or --token-file'}`
  }
  const [, closedOrigin] = /(http:\/\/\S+): (?:other side closed|socket hang up|read ECONNRESET)/.exec(message) ?? []
  if (closedOrigin !== undefined && !respondedOrigins.has(closedOrigin)) return httpsHint(closedOrigin)
  if (context.usesDefaultEndpoints && respondedOrigins.size === 0 && /ECONNREFUSED|connection refused/.test(message)) {
    return 'no endpoint was given, so this machine was tried: start musterd here, or name the cluster with --endpoints'
  }
  if (/response is invalid json|404 page not found/.test(message)) {
    return 'use a client port (usually 2379), not a peer port (2380); etcd 3.4 and 3.5 also need --enable-v2'
  }
  if (/\bstatus (414|431)\b/.test(message)) return 'the URL or a header is too long: use a shorter key or name'
  if (message.includes('No root user available')) return 'create it first: muster user add root'
  return undefined
}

/** The hint for an http:// endpoint that closed the connection. A TLS port does that, but so does a member that crashes. */
export function httpsHint(endpoint: string): string {
  return `if that port uses TLS, give the endpoint as ${endpoint.replace('http:', 'https:')}`
}

function flagNames(...names: readonly string[]): string {
  const flags = (prefix: string): string => names.map((name) => `--${prefix}${name}`).join(' and ')
  return context.hasSourceCluster ? `${flags('')} (${flags('from-')} for the source)` : flags('')
}
