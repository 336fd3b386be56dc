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
  /** The buffer that holds the value, from `valueFrom` up to `valueTo`. */
  valueBytes: Buffer
  valueFrom = 0
  valueTo: number

  constructor(key: Buffer, value: Buffer) {
    this.keyBytes = key
    this.keyTo = key.length
    this.valueBytes = value
    this.valueTo = value.length
  }

  key(): Buffer {
    return this.keyBytes.subarray(this.keyFrom, this.keyTo)
  }

  value(): Buffer {
    return this.valueBytes.subarray(this.valueFrom, this.valueTo)
  }

  setValue(valueBytes: Buffer, valueFrom = 0, valueTo = valueBytes.length): void {
    this.valueBytes = valueBytes
    this.valueFrom = valueFrom
    this.valueTo = valueTo
  }
}
