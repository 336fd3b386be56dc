/**
 * The framing of DNS over TCP: each packet is prefixed with its length. Source: RFC 1035, 4.2.2.
 */

const LENGTH_BYTES = 2

export class DnsFrameDecoder {
  readonly #bytesMax: number
  #rest: Buffer = Buffer.alloc(0)

  constructor(bytesMax = 65_535) {
    this.#bytesMax = bytesMax
  }

  /**
   * Adds a chunk and returns the packets that are now complete.
   * @throws RangeError if a packet exceeds the size limit.
   */
  push(chunk: Buffer): readonly Buffer[] {
    let rest = this.#rest.length === 0 ? chunk : Buffer.concat([this.#rest, chunk])
    const packets: Buffer[] = []
    while (rest.length >= LENGTH_BYTES) {
      const length = rest.readUInt16BE(0)
      if (length > this.#bytesMax)
        throw new RangeError(`a packet of ${length} bytes: expected at most ${this.#bytesMax}`)
      if (rest.length < LENGTH_BYTES + length) break
      packets.push(rest.subarray(LENGTH_BYTES, LENGTH_BYTES + length))
      rest = rest.subarray(LENGTH_BYTES + length)
    }
    this.#rest = rest
    return packets
  }
}

/** Prefixes a packet with its length. */
export function encodeFrame(packet: Buffer): Buffer {
  const length = Buffer.allocUnsafe(LENGTH_BYTES)
  length.writeUInt16BE(packet.length)
  return Buffer.concat([length, packet])
}
