/**
 * Packets on a TCP connection: each has its length before it. Source: RFC 1035, 4.2.2.
 *
 * Owns: taking them out of what arrives, with a bound. Pure.
 */

const LENGTH_BYTES = 2

export class Frames {
  readonly #bytesMax: number
  #rest: Buffer = Buffer.alloc(0)

  constructor(bytesMax = 65_535) {
    this.#bytesMax = bytesMax
  }

  /** The packets that are complete by now. @throws RangeError when one is larger than the bound. */
  take(chunk: Buffer): readonly Buffer[] {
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

/** A packet with its length before it. */
export function framed(packet: Buffer): Buffer {
  const length = Buffer.allocUnsafe(LENGTH_BYTES)
  length.writeUInt16BE(packet.length)
  return Buffer.concat([length, packet])
}
