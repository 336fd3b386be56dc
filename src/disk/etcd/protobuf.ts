/**
 * A schemaless reader for protobuf messages. Callers access fields by number.
 */
import { BinaryReader, WireType } from '@bufbuild/protobuf/wire'

/** A decoded message. If a field occurs more than once, the last value wins as in protobuf, except in the `repeated` accessors. */
export class ProtoMessage {
  readonly #fields = new Map<number, (bigint | Uint8Array)[]>()

  /** @throws Error if the bytes are not a valid message. */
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
  bigint(field: number): bigint {
    const value = this.#fields.get(field)?.at(-1)
    return typeof value === 'bigint' ? value : 0n
  }

  /** An unsigned integer as a number. @throws Error if it exceeds the safe integer range. */
  number(field: number): number {
    const value = this.bigint(field)
    if (value > BigInt(Number.MAX_SAFE_INTEGER))
      throw new RangeError(`field ${field} holds ${value}, which is too large`)
    return Number(value)
  }

  flag(field: number): boolean {
    return this.bigint(field) !== 0n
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

  /** The values of a repeated integer field. */
  repeatedInts(field: number): readonly bigint[] {
    return (this.#fields.get(field) ?? []).filter((value) => typeof value === 'bigint')
  }

  /** The values of a repeated string or message field. */
  repeatedBytes(field: number): readonly Uint8Array[] {
    return (this.#fields.get(field) ?? []).filter((value) => typeof value !== 'bigint')
  }

  #add(field: number, value: bigint | Uint8Array): void {
    const values = this.#fields.get(field)
    if (values === undefined) this.#fields.set(field, [value])
    else values.push(value)
  }
}
