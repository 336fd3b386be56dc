/**
 * The address of this machine that is registered where none is given.
 *
 * Owns: the choice: the first one, or the one of an interface or in a subnet.
 */
import type { BlockList } from 'node:net'
import { networkInterfaces } from 'node:os'
import { RegisterError } from '../../catalog/errors.ts'
import { parseSubnet } from '../../platform/subnet.ts'

const LOOK_MS = 1_000

/** Where to look. With both, the address has to fit both. */
export interface AddressChoice {
  /** As `eth1`. */
  readonly interface?: string | undefined
  /** As `10.1.0.0/16`. */
  readonly subnet?: string | undefined
}

interface OwnAddress {
  /** Of the interface. */
  readonly name: string
  readonly address: string
  readonly family: string
  readonly internal: boolean
}

/**
 * IPv4 before IPv6. Without a choice it is the first address that is not loopback, and loopback where there is no other.
 *
 * @throws RegisterError `MUSTER_REGISTER_BAD_SETTINGS` when no address fits the choice.
 */
export function ownAddress(choice: AddressChoice = {}): string {
  const addresses = chosen(choice)
  const found = addresses.find(({ family }) => family === 'IPv4') ?? addresses[0]
  if (found !== undefined || !isChosen(choice)) return found?.address ?? '127.0.0.1'
  const where = [choice.interface && `on "${choice.interface}"`, choice.subnet && `in ${choice.subnet}`]
  const known = allAddresses().map(({ name, address }) => `${address} on ${name}`)
  throw wrong(`this machine has no address ${where.filter(Boolean).join(' ')}: it has ${known.join(', ') || 'none'}`)
}

/** The IPv6 address beside it, on the same interface; empty: there is none. */
export function ownAddress6(choice: AddressChoice = {}): string {
  const own = ownAddress(choice)
  const { name } = chosen(choice).find(({ address }) => address === own) ?? {}
  return allAddresses().find((each) => each.name === name && each.family === 'IPv6')?.address ?? ''
}

export function isChosen(choice: AddressChoice): boolean {
  return choice.interface !== undefined || choice.subnet !== undefined
}

function chosen(choice: AddressChoice): readonly OwnAddress[] {
  if (!isChosen(choice)) return allAddresses().filter(({ internal }) => !internal)
  const subnet = choice.subnet === undefined ? undefined : subnetOf(choice.subnet)
  return allAddresses()
    .filter(({ name }) => name === (choice.interface ?? name))
    .filter(({ address, family }) => subnet?.check(address, family === 'IPv4' ? 'ipv4' : 'ipv6') ?? true)
}

/** Link-local ones are left out: no other network reaches them. */
function allAddresses(): readonly OwnAddress[] {
  return Object.entries(networkInterfaces())
    .flatMap(([name, list]) => (list ?? []).map((each) => ({ ...each, name })))
    .filter(({ address }) => !/^(169\.254\.|fe80:)/i.test(address))
}

function subnetOf(text: string): BlockList {
  const subnet = parseSubnet(text)
  if (subnet === undefined) throw wrong(`"${text}" is not a subnet: expected ADDRESS/BITS, as in 10.1.0.0/16`)
  return subnet
}

function wrong(message: string): RegisterError {
  return new RegisterError('MUSTER_REGISTER_BAD_SETTINGS', message)
}

/** Where to move from an address. Undefined: the machine still has that one, or nothing better. */
export function nextAddress(present: string, choice: AddressChoice): string | undefined {
  const addresses = chosen(choice)
  return addresses.length === 0 || addresses.some(({ address }) => address === present) ? undefined : ownAddress(choice)
}

/** Calls back when the addresses of this machine may have changed, since no event tells. Returns what ends that. */
export function watchAddresses(onChange: () => void): () => void {
  let known = ''
  const timer = setInterval(() => {
    try {
      const now = JSON.stringify(networkInterfaces())
      if (now !== known) onChange()
      known = now
    } catch {
      // Without a free descriptor the system does not tell. The addresses stay until the next look.
    }
  }, LOOK_MS).unref()
  return () => clearInterval(timer)
}
