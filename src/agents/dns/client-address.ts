/**
 * Who asks: somebody of our own networks, or a stranger.
 *
 * Owns: telling them apart by their addresses. Pure. A stranger's address may be forged, and then the answer goes to a victim.
 */
import { BlockList, isIP } from 'node:net'

/** Loopback, private, link-local and shared addresses. Source: RFC 6890. */
export const OWN_NETWORKS = new BlockList()
for (const [net, prefix] of [
  ['127.0.0.0', 8],
  ['10.0.0.0', 8],
  ['172.16.0.0', 12],
  ['192.168.0.0', 16],
  ['169.254.0.0', 16],
  ['100.64.0.0', 10],
] as const)
  OWN_NETWORKS.addSubnet(net, prefix, 'ipv4')
for (const [net, prefix] of [
  ['::1', 128],
  ['fc00::', 7],
  ['fe80::', 10],
] as const)
  OWN_NETWORKS.addSubnet(net, prefix, 'ipv6')

/** @param address as Node.js tells it, with a zone where it has one. */
export function isInSubnet(address: string, subnet: BlockList): boolean {
  const bare = bareAddress(address)
  return subnet.check(bare, isIP(bare) === 6 ? 'ipv6' : 'ipv4')
}

/** A query from this machine to one of its addresses comes from that address, or from loopback. */
export function isOfThisMachine(from: string, to: string): boolean {
  const bare = bareAddress(from)
  return bare === '::1' || bare.startsWith('127.') || bare === bareAddress(to)
}

function bareAddress(address: string): string {
  const [bare = ''] = address.split('%')
  return /^::ffff:([\d.]+)$/i.exec(bare)?.[1] ?? bare
}
