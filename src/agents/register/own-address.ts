/**
 * Picks the local IP address to register if the user gave none: the first one, or one on a given interface or subnet.
 */
import type { BlockList } from 'node:net'
import { networkInterfaces } from 'node:os'
import { RegisterError } from '../../catalog/errors.ts'
import { parseSubnet } from '../../platform/subnet.ts'

const POLL_INTERVAL_MS = 1_000

/** Restricts the candidate addresses. If both fields are set, an address must match both. */
export interface AddressFilter {
  /** For example `eth1`. */
  readonly interface?: string | undefined
  /** For example `10.1.0.0/16`. */
  readonly subnet?: string | undefined
}

interface OwnAddress {
  /** The name of the network interface. */
  readonly name: string
  readonly address: string
  readonly family: string
  readonly internal: boolean
}

/**
 * Returns the address to register, preferring IPv4. Without a filter it is the first non-loopback address, or loopback if there is no
 * other.
 *
 * @throws RegisterError `MUSTER_REGISTER_BAD_SETTINGS` if no address matches the filter.
 */
export function ownAddress(filter: AddressFilter = {}): string {
  const addresses = matchingAddresses(filter)
  const found = addresses.find(({ family }) => family === 'IPv4') ?? addresses[0]
  if (found !== undefined || !hasAddressFilter(filter)) return found?.address ?? '127.0.0.1'
  const where = [filter.interface && `on "${filter.interface}"`, filter.subnet && `in ${filter.subnet}`]
  const known = allAddresses().map(({ name, address }) => `${address} on ${name}`)
  throw badSettingsError(
    `this machine has no address ${where.filter(Boolean).join(' ')}: it has ${known.join(', ') || 'none'}`,
  )
}

/** The IPv6 address on the same interface as `ownAddress`. Empty if there is none. */
export function ownIpv6Address(filter: AddressFilter = {}): string {
  const own = ownAddress(filter)
  const { name } = matchingAddresses(filter).find(({ address }) => address === own) ?? {}
  return allAddresses().find((each) => each.name === name && each.family === 'IPv6')?.address ?? ''
}

export function isOwnAddress(host: string): boolean {
  return allAddresses().some(({ address }) => address === host)
}

export function hasAddressFilter(filter: AddressFilter): boolean {
  return filter.interface !== undefined || filter.subnet !== undefined
}

function matchingAddresses(filter: AddressFilter): readonly OwnAddress[] {
  if (!hasAddressFilter(filter)) return allAddresses().filter(({ internal }) => !internal)
  const subnet = filter.subnet === undefined ? undefined : subnetOf(filter.subnet)
  return allAddresses()
    .filter(({ name }) => name === (filter.interface ?? name))
    .filter(({ address, family }) => subnet?.check(address, family === 'IPv4' ? 'ipv4' : 'ipv6') ?? true)
}

/** All local addresses except link-local ones, which are unreachable from other networks. */
function allAddresses(): readonly OwnAddress[] {
  return Object.entries(networkInterfaces())
    .flatMap(([name, list]) => (list ?? []).map((each) => ({ ...each, name })))
    .filter(({ address }) => !/^(169\.254\.|fe80:)/i.test(address))
}

function subnetOf(text: string): BlockList {
  const subnet = parseSubnet(text)
  if (subnet === undefined)
    throw badSettingsError(`"${text}" is not a subnet: expected ADDRESS/BITS, as in 10.1.0.0/16`)
  return subnet
}

function badSettingsError(message: string): RegisterError {
  return new RegisterError('MUSTER_REGISTER_BAD_SETTINGS', message)
}

/** Returns a replacement for `current`. Undefined if the machine still has that address, or has no other that matches. */
export function replacementAddress(current: string, filter: AddressFilter): string | undefined {
  const addresses = matchingAddresses(filter)
  return addresses.length === 0 || addresses.some(({ address }) => address === current) ? undefined : ownAddress(filter)
}

/** Polls the machine's addresses, since there is no event, and calls back if they may have changed. Returns a function that stops polling. */
export function watchAddresses(onChange: () => void): () => void {
  let known = ''
  const timer = setInterval(() => {
    try {
      const now = JSON.stringify(networkInterfaces())
      if (now !== known) onChange()
      known = now
    } catch {
      // The call fails without a free file descriptor. Keep the known addresses until the next poll.
    }
  }, POLL_INTERVAL_MS).unref()
  return () => clearInterval(timer)
}
