/** A member as `muster init` is told of it: `a=10.0.0.1`, or with ports `a=db1:12379:12380`. */
import { isIP } from 'node:net'
import { InvalidArgumentError } from 'commander'

/** Options of musterd, by flag. */
export type Options = Readonly<Record<string, string>>

export interface Seat {
  readonly name: string
  /** An IPv6 address without its brackets. */
  readonly host: string
  readonly clientPort: number
  readonly peerPort: number
  /** Where other members reach it, if not at `host`. */
  readonly peerHost?: string | undefined
  /** The addresses that it binds, if not those by which it is reached. */
  readonly listen?: readonly string[] | undefined
  /** Further hosts by which clients reach it. */
  readonly names?: readonly string[] | undefined
  readonly options?: Options
}

/** The folder of the administrator, beside those of the members. */
export const ADMIN = 'admin'
export const CLIENT_PORT = 2379
const NAME = /^[A-Za-z0-9][\w.-]{0,62}$/
const HOST_NAME = /^(?![\d.]+$)(?=.{1,253}$)[a-z0-9_]([\w-]*[a-z0-9])?(\.[a-z0-9_]([\w-]*[a-z0-9])?)*$/

/** For commander, which hands over the earlier ones. */
export function oneMoreSeat(text: string, earlier: readonly Seat[] = []): readonly Seat[] {
  const [, name = '', address, client, peer] = /^([^=]*)=(\[.*\]|[^:]+)(?::(\d{1,5}))?(?::(\d{1,5}))?$/.exec(text) ?? []
  if (address === undefined) throw new InvalidArgumentError('Expected NAME=HOST, or NAME=HOST:CLIENT_PORT:PEER_PORT.')
  const clientPort = Number(client ?? CLIENT_PORT)
  return withSeat(earlier, { name, host: hostOf(address), clientPort, peerPort: Number(peer ?? clientPort + 1) })
}

/** @param isToListen `0.0.0.0` and `::` will do. @throws InvalidArgumentError */
export function hostOf(address: string, isToListen = false): string {
  const host = address.replace(/^\[|\]$/g, '').toLowerCase()
  const isWrong =
    isIP(host) === 0 ? !HOST_NAME.test(host) : host.includes('%') || (!isToListen && /^[0.:]+$/.test(host))
  if (isWrong) throw new InvalidArgumentError('Expected the address or host name at which others reach this member.')
  return host
}

/** @throws InvalidArgumentError if the seat is malformed, or clashes with an earlier one. */
export function withSeat(earlier: readonly Seat[], seat: Seat): readonly Seat[] {
  if (!NAME.test(seat.name) || seat.name.toLowerCase() === ADMIN)
    throw new InvalidArgumentError(`A name has up to 63 letters, digits, dots and dashes, and is not "${ADMIN}".`)
  if (
    portsOf(seat).some((port) => !Number.isInteger(port) || port < 1 || port > 65_535) ||
    seat.clientPort === seat.peerPort
  )
    throw new InvalidArgumentError('Expected two different ports from 1 to 65535.')
  const clash = earlier.find((other) => isSameName(other, seat) || sharesPort(other, seat))
  if (clash === undefined) return [...earlier, seat]
  throw new InvalidArgumentError(
    `The member "${clash.name}" has this ${isSameName(clash, seat) ? 'name' : 'host and port'} already.`,
  )
}

/** Also where the case differs: some file systems would give both one folder. */
export function isSameName(one: Seat, other: Seat): boolean {
  return one.name.toLowerCase() === other.name.toLowerCase()
}

export function clientUrlOf({ host, clientPort }: Seat): string {
  return urlOf(host, clientPort)
}

export function peerUrlOf({ host, peerHost = host, peerPort }: Seat): string {
  return urlOf(peerHost, peerPort)
}

export function withoutTls(url: string): string {
  return url.replace('https:', 'http:')
}

export function urlOf(host: string, port: number): string {
  return `https://${host.includes(':') ? `[${host}]` : host}:${port}`
}

function sharesPort(one: Seat, other: Seat): boolean {
  return one.host === other.host && portsOf(one).some((port) => portsOf(other).includes(port))
}

function portsOf({ clientPort, peerPort }: Seat): readonly number[] {
  return [clientPort, peerPort]
}
