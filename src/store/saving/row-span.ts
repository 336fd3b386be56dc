/**
 * A row, seen where its bytes lie.
 *
 * Owns: the form in which a start hands a single row to the tree. Making a Buffer for each key and value would cost as much as
 * building the node. Whoever hands a span over may reuse it and its bytes for the next row.
 */

export class RowSpan {
  /** The key lies in these, from `keyFrom` up to `keyTo`. */
  keyBytes: Buffer
  keyFrom = 0
  keyTo: number
  /** The value lies in these, from `from` up to `to`. */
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
