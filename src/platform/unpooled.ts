/** Bytes that are kept for long. */

/** Unused bytes that are not worth a copy. */
const WASTE_BYTES_MAX = 256

/**
 * The same bytes, in memory of about their own size.
 *
 * Node.js cuts small buffers, and what a TLS socket reads, out of blocks of 64 KiB. One such piece keeps its whole block alive.
 */
export function unpooled(bytes: Buffer): Buffer {
  if (bytes.buffer.byteLength - bytes.length <= WASTE_BYTES_MAX + bytes.length / 4) return bytes
  const own = Buffer.allocUnsafeSlow(bytes.length)
  own.set(bytes)
  return own
}
