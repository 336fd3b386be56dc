/**
 * The numbers and byte strings that LevelDB's MANIFEST, index blocks and footers are made of.
 *
 * Owns: reading them within bounds. Bytes that end too soon, or a number beyond the safe integers, are a `FieldError`.
 */

/** The bytes are not what their format says. */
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
  number(): number {
    let value = 0
    for (let factor = 1; ; factor *= 128) {
      const byte = this.#bytes[this.#at++]
      if (byte === undefined) throw new FieldError('it ends too soon')
      value += (byte & 127) * factor
      if (!Number.isSafeInteger(value)) throw new FieldError('it holds an impossible number')
      if (byte < 128) return value
    }
  }

  /** As many bytes. */
  take(length: number): Buffer {
    const from = this.#at
    this.skip(length)
    return this.#bytes.subarray(from, this.#at)
  }

  skip(length: number): void {
    this.#at += length
    if (this.#at > this.#bytes.length) throw new FieldError('it ends too soon')
  }

  /** A byte string with its length in front. */
  string(): Buffer {
    return this.take(this.number())
  }
}
