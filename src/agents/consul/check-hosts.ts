/**
 * Decides where a check may go. Otherwise a caller could make the proxy send requests to any address, and read the status in the catalog.
 */

import { hostname } from 'node:os'
import { dnsCache } from '../../platform/dns-cache.ts'
import { isOwnAddress } from '../register/own-address.ts'
import type { Definition, Machine } from './definition.ts'
import { quote, Refusal } from './refusal.ts'

/**
 * A check may go only to the registered host, at any port: programs often report their health on a second one. A program on another
 * machine can have only that machine checked.
 * @throws Refusal
 */
export async function assertCheckHosts({ service, checks }: Definition, machine: Machine): Promise<void> {
  const registered = service.instance.host.toLowerCase()
  const hosts = checks.flatMap(({ probe }) => probe?.host.toLowerCase() ?? [])
  const isRegistered = (host: string): boolean =>
    host === registered || (!machine.isRemote && isThisMachine(host) && isThisMachine(registered))
  const stray = hosts.find((host) => !isRegistered(host))
  if (stray !== undefined)
    throw new Refusal('invalid', `a check may go only to ${quote(registered)}, not to ${quote(stray)}`)
  if (!machine.isRemote || hosts.length === 0) return
  const found = await dnsCache.addressesOfInstance(registered).catch(() => [])
  if (!found.some(({ address }) => address === machine.address)) {
    const cure = "register that address, or use a proxy on the program's own machine"
    throw new Refusal('invalid', `a caller at ${machine.address} cannot have ${quote(registered)} checked: ${cure}`)
  }
}

function isThisMachine(host: string): boolean {
  return host === 'localhost' || host === hostname().toLowerCase() || isOwnAddress(host)
}
