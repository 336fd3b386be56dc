/**
 * Who asks: somebody of our own networks, or a stranger.
 *
 * Owns: telling them apart by their addresses. Pure. A stranger's address may be forged, and then the answer goes to a victim.
 */
import { BlockList } from 'node:net'

/** Loopback, private, link-local and shared addresses. Source: RFC 6890. */
const OWN_NETWORKS = new BlockList()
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
export function isOfOwnNetworks(address: string): boolean {
  const [bare = ''] = address.split('%')
  const mapped = /^::ffff:([\d.]+)$/i.exec(bare)?.[1]
  if (mapped !== undefined) return OWN_NETWORKS.check(mapped, 'ipv4')
  return OWN_NETWORKS.check(bare, bare.includes(':') ? 'ipv6' : 'ipv4')
}
