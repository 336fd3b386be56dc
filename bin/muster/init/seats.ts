/** A member as `muster init` is told of it: `a=10.0.0.1`, or with ports `a=db1:12379:12380`. */
import { isIP } from 'node:net'
import { InvalidArgumentError } from 'commander'

export interface Seat {
  readonly name: string
  /** An IPv6 address without its brackets. */
  readonly host: string
  readonly clientPort: number
  readonly peerPort: number
}

/** The folder of the administrator, beside those of the members. */
export const ADMIN = 'admin'
const CLIENT_PORT = 2379
const NAME = /^[A-Za-z0-9][\w.-]{0,62}$/
const HOST_NAME = /^(?![\d.]+$)(?=.{1,253}$)[a-z0-9_]([\w-]*[a-z0-9])?(\.[a-z0-9_]([\w-]*[a-z0-9])?)*$/

/** For commander, which hands over the earlier ones. */
export function oneMoreSeat(text: string, earlier: readonly Seat[] = []): readonly Seat[] {
  const [, name = '', address, client, peer] = /^([^=]*)=(\[.*\]|[^:]+)(?::(\d{1,5}))?(?::(\d{1,5}))?$/.exec(text) ?? []
  if (address === undefined) throw new InvalidArgumentError('Expected NAME=HOST, or NAME=HOST:CLIENT_PORT:PEER_PORT.')
  if (!NAME.test(name) || name.toLowerCase() === ADMIN)
    throw new InvalidArgumentError(`A name has up to 63 letters, digits, dots and dashes, and is not "${ADMIN}".`)
  const host = address.replace(/^\[|\]$/g, '').toLowerCase()
  if (isIP(host) === 0 ? !HOST_NAME.test(host) : /^[0.:]+$|%/.test(host))
    throw new InvalidArgumentError('Expected the address or host name at which others reach this member.')
  const clientPort = Number(client ?? CLIENT_PORT)
  const seat = { name, host, clientPort, peerPort: Number(peer ?? clientPort + 1) }
  if (portsOf(seat).some((port) => port < 1 || port > 65_535) || seat.clientPort === seat.peerPort)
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

export function peerUrlOf({ host, peerPort }: Seat): string {
  return urlOf(host, peerPort)
}

/** A name may stand for another address inside a container than outside, so its member listens on all. */
export function listening(seat: Seat): Seat {
  return isIP(seat.host) !== 0 || seat.host === 'localhost' ? seat : { ...seat, host: '0.0.0.0' }
}

function urlOf(host: string, port: number): string {
  return `https://${host.includes(':') ? `[${host}]` : host}:${port}`
}

function sharesPort(one: Seat, other: Seat): boolean {
  return one.host === other.host && portsOf(one).some((port) => portsOf(other).includes(port))
}

function portsOf({ clientPort, peerPort }: Seat): readonly number[] {
  return [clientPort, peerPort]
}
