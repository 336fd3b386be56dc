/** Copies long-lived buffers out of the shared buffer pool of Node.js. */

/** Unused bytes that are not worth a copy. */
const WASTE_BYTES_MAX = 256

/**
 * Returns the same bytes, backed by memory of about their own size.
 *
 * Node.js slices small buffers and TLS socket reads out of blocks of 64 KiB. One such slice keeps its whole block alive.
 */
export function unpooled(bytes: Buffer): Buffer {
  if (bytes.buffer.byteLength - bytes.length <= WASTE_BYTES_MAX + bytes.length / 4) return bytes
  const own = Buffer.allocUnsafeSlow(bytes.length)
  own.set(bytes)
  return own
}
