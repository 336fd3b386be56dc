/**
 * A bounds-checked reader for the varints and byte strings in LevelDB's MANIFEST, index blocks and footers.
 *
 * Truncated input, or a number beyond the safe integers, throws a `FieldError`.
 */

/** The bytes do not match their format. */
export class FieldError extends Error {
  override readonly name = 'FieldError'
}

export class FieldReader {
  readonly #bytes: Buffer
  #at: number

  constructor(bytes: Buffer, at = 0) {
    this.#bytes = bytes
    this.#at = at
  }

  get at(): number {
    return this.#at
  }

  /** Seven bits a byte, lowest first; the last byte has its highest bit clear. */
  varint(): number {
    let value = 0
    for (let factor = 1; ; factor *= 128) {
      const byte = this.#bytes[this.#at++]
      if (byte === undefined) throw new FieldError('it ends too soon')
      value += (byte & 127) * factor
      if (!Number.isSafeInteger(value)) throw new FieldError('it holds an impossible number')
      if (byte < 128) return value
    }
  }

  /** Reads `length` bytes. */
  take(length: number): Buffer {
    const from = this.#at
    this.skip(length)
    return this.#bytes.subarray(from, this.#at)
  }

  skip(length: number): void {
    this.#at += length
    if (this.#at > this.#bytes.length) throw new FieldError('it ends too soon')
  }

  /** Reads a byte string that is prefixed with its length. */
  lengthPrefixed(): Buffer {
    return this.take(this.varint())
  }
}
