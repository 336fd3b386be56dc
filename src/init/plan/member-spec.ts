/** The name and addresses of a member, as given to `muster init`: `a=10.0.0.1`, or with ports `a=db1:12379:12380`. */
import { isIP } from 'node:net'
import { folderNameProblem } from '../../client/cluster/new-member.ts'

/** Options of musterd, by flag. */
export type MusterdOptions = Readonly<Record<string, string>>

export interface MemberSpec {
  readonly name: string
  /** A host name or an IP address. An IPv6 address has no brackets. */
  readonly host: string
  readonly clientPort: number
  readonly peerPort: number
  /** The host at which other members reach this member, if it differs from `host`. */
  readonly peerHost?: string | undefined
  /** The addresses to listen on, if they differ from the advertised ones. */
  readonly listen?: readonly string[] | undefined
  /** Additional hosts at which clients reach this member. */
  readonly names?: readonly string[] | undefined
  readonly options?: MusterdOptions
}

export const CLIENT_PORT = 2379
/** Certificates for clients also cover these, for health checks and for ports that a container publishes. */
export const LOOPBACK_HOSTS = ['localhost', '127.0.0.1']
const HOST_NAME = /^(?![\d.]+$)(?=.{1,253}$)[a-z0-9_]([\w-]*[a-z0-9])?(\.[a-z0-9_]([\w-]*[a-z0-9])?)*$/

/** Appends one `NAME=HOST` argument to the earlier ones. @throws RangeError */
export function parseMemberArg(text: string, earlier: readonly MemberSpec[] = []): readonly MemberSpec[] {
  const [, name = '', address, client, peer] = /^([^=]*)=(\[.*\]|[^:]+)(?::(\d{1,5}))?(?::(\d{1,5}))?$/.exec(text) ?? []
  if (address === undefined) throw new RangeError('Expected NAME=HOST, or NAME=HOST:CLIENT_PORT:PEER_PORT.')
  const clientPort = Number(client ?? CLIENT_PORT)
  return appendSpec(earlier, { name, host: parseHost(address), clientPort, peerPort: Number(peer ?? clientPort + 1) })
}

/** @param allowsWildcard Whether `0.0.0.0` and `::` are accepted. @throws RangeError */
export function parseHost(address: string, allowsWildcard = false): string {
  const host = address.replace(/^\[|\]$/g, '').toLowerCase()
  const isInvalid =
    isIP(host) === 0 ? !HOST_NAME.test(host) : host.includes('%') || (!allowsWildcard && /^[0.:]+$/.test(host))
  if (isInvalid) throw new RangeError('Expected the address or host name at which others reach this member.')
  return host
}

/** @throws RangeError if the spec is invalid, or conflicts with an earlier one. */
export function appendSpec(earlier: readonly MemberSpec[], spec: MemberSpec): readonly MemberSpec[] {
  const nameProblem = folderNameProblem(spec.name)
  if (nameProblem !== undefined) throw new RangeError(nameProblem)
  if (
    portsOf(spec).some((port) => !Number.isInteger(port) || port < 1 || port > 65_535) ||
    spec.clientPort === spec.peerPort
  )
    throw new RangeError('Expected two different ports from 1 to 65535.')
  const conflicting = earlier.find((other) => isSameName(other, spec) || sharesPort(other, spec))
  if (conflicting === undefined) return [...earlier, spec]
  throw new RangeError(
    `The member "${conflicting.name}" has this ${isSameName(conflicting, spec) ? 'name' : 'host and port'} already.`,
  )
}

/** Ignores case, because on some file systems both members would get the same folder. */
export function isSameName(one: MemberSpec, other: MemberSpec): boolean {
  return one.name.toLowerCase() === other.name.toLowerCase()
}

export function clientUrlOf({ host, clientPort }: MemberSpec): string {
  return httpsUrl(host, clientPort)
}

export function peerUrlOf({ host, peerHost = host, peerPort }: MemberSpec): string {
  return httpsUrl(peerHost, peerPort)
}

export function withoutTls(url: string): string {
  return url.replace('https:', 'http:')
}

export function httpsUrl(host: string, port: number): string {
  return `https://${host.includes(':') ? `[${host}]` : host}:${port}`
}

function sharesPort(one: MemberSpec, other: MemberSpec): boolean {
  return one.host === other.host && portsOf(one).some((port) => portsOf(other).includes(port))
}

function portsOf({ clientPort, peerPort }: MemberSpec): readonly number[] {
  return [clientPort, peerPort]
}
