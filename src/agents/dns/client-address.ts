/**
 * Classifies a client's address as local, private or public.
 *
 * A public source address may be spoofed, in which case the response goes to a victim.
 */
import { BlockList, isIP } from 'node:net'

/** Loopback, private, link-local and shared (carrier-grade NAT) addresses. Source: RFC 6890. */
export const PRIVATE_NETWORKS = new BlockList()
for (const [net, prefix] of [
  ['127.0.0.0', 8],
  ['10.0.0.0', 8],
  ['172.16.0.0', 12],
  ['192.168.0.0', 16],
  ['169.254.0.0', 16],
  ['100.64.0.0', 10],
] as const)
  PRIVATE_NETWORKS.addSubnet(net, prefix, 'ipv4')
for (const [net, prefix] of [
  ['::1', 128],
  ['fc00::', 7],
  ['fe80::', 10],
] as const)
  PRIVATE_NETWORKS.addSubnet(net, prefix, 'ipv6')

/** @param address The address as Node.js reports it, possibly with an IPv6 zone id. */
export function isInSubnet(address: string, subnet: BlockList): boolean {
  const bare = bareAddress(address)
  return subnet.check(bare, isIP(bare) === 6 ? 'ipv6' : 'ipv4')
}

/** A query from this machine to one of its addresses comes from that address, or from loopback. */
export function isLocalClient(from: string, to: string): boolean {
  const bare = bareAddress(from)
  return bare === '::1' || bare.startsWith('127.') || bare === bareAddress(to)
}

function bareAddress(address: string): string {
  const [bare = ''] = address.split('%')
  return /^::ffff:([\d.]+)$/i.exec(bare)?.[1] ?? bare
}
