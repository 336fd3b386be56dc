/** Reads a subnet in CIDR notation. */
import { BlockList, isIP } from 'node:net'

/** @param text For example `10.1.0.0/16`. @returns undefined if it is not a subnet. */
export function parseSubnet(text: string): BlockList | undefined {
  const [, address = '', bits = ''] = /^([^/%]+)\/(\d{1,3})$/.exec(text) ?? []
  const family = isIP(address)
  if (family === 0 || Number(bits) > (family === 4 ? 32 : 128)) return undefined
  const subnet = new BlockList()
  subnet.addSubnet(address, Number(bits), family === 4 ? 'ipv4' : 'ipv6')
  return subnet
}
