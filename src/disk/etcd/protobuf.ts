/**
 * Messages in protobuf's binary form, read without their schema.
 *
 * Owns: fields by number. Leaves to others: what each number means, at the place that asks for it.
 */
import { BinaryReader, WireType } from '@bufbuild/protobuf/wire'

/** One message. Of a field that comes more than once the last value counts, as protobuf has it, but for `all`. */
export class Message {
  readonly #fields = new Map<number, (bigint | Uint8Array)[]>()

  /** @throws Error when the bytes are no message. */
  constructor(bytes: Uint8Array) {
    const reader = new BinaryReader(bytes)
    while (reader.pos < reader.len) {
      const [field, type] = reader.tag()
      if (type === WireType.Varint) this.#add(field, BigInt(reader.uint64()))
      else if (type === WireType.LengthDelimited) this.#add(field, reader.bytes())
      else reader.skip(type, field)
    }
  }

  has(field: number): boolean {
    return this.#fields.has(field)
  }

  /** An unsigned integer; 0 when it is missing. */
  big(field: number): bigint {
    const value = this.#fields.get(field)?.at(-1)
    return typeof value === 'bigint' ? value : 0n
  }

  /** The same as a number. @throws Error where it is none that a number can hold. */
  number(field: number): number {
    const value = this.big(field)
    if (value > BigInt(Number.MAX_SAFE_INTEGER))
      throw new RangeError(`field ${field} holds ${value}, which is too large`)
    return Number(value)
  }

  flag(field: number): boolean {
    return this.big(field) !== 0n
  }

  /** Empty when it is missing. */
  bytes(field: number): Uint8Array {
    const value = this.#fields.get(field)?.at(-1)
    return value instanceof Uint8Array ? value : new Uint8Array()
  }

  text(field: number): string {
    const bytes = this.bytes(field)
    return Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length).toString('utf8')
  }

  /** Integers of a field that may come more than once. */
  all(field: number): readonly bigint[] {
    return (this.#fields.get(field) ?? []).filter((value) => typeof value === 'bigint')
  }

  /** Texts or messages of a field that may come more than once. */
  allBytes(field: number): readonly Uint8Array[] {
    return (this.#fields.get(field) ?? []).filter((value) => typeof value !== 'bigint')
  }

  #add(field: number, value: bigint | Uint8Array): void {
    const values = this.#fields.get(field)
    if (values === undefined) this.#fields.set(field, [value])
    else values.push(value)
  }
}
