/**
 * A view of one row, as offsets into existing buffers.
 *
 * Startup uses it because creating a Buffer for each key and value would cost as much as building the node. The producer may reuse a span
 * and its bytes for the next row.
 */

export class RowSpan {
  /** The buffer that holds the key, from `keyFrom` up to `keyTo`. */
  keyBytes: Buffer
  keyFrom = 0
  keyTo: number
  /** The buffer that holds the value, from `from` up to `to`. */
  bytes: Buffer
  from = 0
  to: number

  constructor(key: Buffer, value: Buffer) {
    this.keyBytes = key
    this.keyTo = key.length
    this.bytes = value
    this.to = value.length
  }

  key(): Buffer {
    return this.keyBytes.subarray(this.keyFrom, this.keyTo)
  }

  value(): Buffer {
    return this.bytes.subarray(this.from, this.to)
  }

  setValue(bytes: Buffer, from = 0, to = bytes.length): void {
    this.bytes = bytes
    this.from = from
    this.to = to
  }
}
