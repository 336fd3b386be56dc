/**
 * Maps an IP address to a client key, for per-client limits.
 *
 * A client with one IPv6 address usually controls a whole /64 network, so that network counts as one client.
 */

/** Returns the first 64 bits of an IPv6 address, and any other address unchanged. */
export function clientKeyOf(address: string): string {
  if (!address.includes(':') || address.startsWith('::ffff:')) return address
  const [head = '', tail = ''] = address.split('::', 2)
  const left = head === '' ? [] : head.split(':')
  const right = tail === '' ? [] : tail.split(':')
  const zeros = address.includes('::') ? Array<string>(Math.max(0, 8 - left.length - right.length)).fill('0') : []
  return [...left, ...zeros, ...right].slice(0, 4).join(':')
}
