/**
 * A writer and a bounds-checked reader for the binary encodings of rows, commands and snapshots.
 *
 * Integers are big-endian. Numbers that may exceed 32 bits are IEEE doubles, which are exact for safe integers.
 */
import { StoreError } from './errors.ts'

const BLOCK_BYTES = 64 * 1024
/** A block that grew beyond this for one long value is not reused, because the writer and every later short record would keep it alive. */
const REUSED_BLOCK_BYTES_MAX = 1024 * 1024
const EXACT_LENGTH_CHARS_MIN = 4 * 1024
/** Scratch space for converting eight bytes to a number. */
const DOUBLE = new DataView(new ArrayBuffer(8))

/**
 * Builds consecutive records in shared blocks, so that many small rows cost few allocations. A finished record is never overwritten, unless
 * the caller calls `rewind`.
 */
export class ByteWriter {
  #block = Buffer.allocUnsafeSlow(BLOCK_BYTES)
  #view = new DataView(this.#block.buffer, this.#block.byteOffset, this.#block.length)
  #start = 0
  #end = 0

  u8(value: number): void {
    this.#reserve(1)
    this.#block[this.#end++] = value
  }

  u32(value: number): void {
    this.#reserve(4)
    this.#view.setUint32(this.#end, value)
    this.#end += 4
  }

  /** Any safe integer. */
  f64(value: number): void {
    this.#reserve(8)
    this.#view.setFloat64(this.#end, value)
    this.#end += 8
  }

  /** An unsigned 64-bit integer; in keys, where byte order must be number order. */
  u64(value: number | bigint): void {
    this.#reserve(8)
    if (typeof value === 'bigint') {
      this.#view.setBigUint64(this.#end, value)
    } else {
      this.#view.setUint32(this.#end, Math.floor(value / 0x1_0000_0000))
      this.#view.setUint32(this.#end + 4, value >>> 0)
    }
    this.#end += 8
  }

  /** UTF-8 with its length in front. */
  string(value: string): void {
    this.#reserve(4 + utf8BytesMax(value))
    const written = this.#block.write(value, this.#end + 4)
    this.#view.setUint32(this.#end, written)
    this.#end += 4 + written
  }

  /** UTF-8 without a length prefix. It must be the last field of the record. */
  text(value: string): void {
    this.#reserve(utf8BytesMax(value))
    this.#end += this.#block.write(value, this.#end)
  }

  bytes(value: Uint8Array): void {
    this.#reserve(value.length)
    this.#block.set(value, this.#end)
    this.#end += value.length
  }

  /** The length of the record under construction. */
  get length(): number {
    return this.#end - this.#start
  }

  /** Returns the current record, and begins a new one. */
  finish(): Buffer {
    const bytes = this.#block.subarray(this.#start, this.#end)
    this.#start = this.#end
    if (this.#block.length > REUSED_BLOCK_BYTES_MAX) this.#moveTo(BLOCK_BYTES)
    return bytes
  }

  /** Reuses the block from its start. The caller must no longer need any finished record. */
  rewind(): void {
    this.#start = 0
    this.#end = 0
  }

  #reserve(bytes: number): void {
    if (this.#end + bytes > this.#block.length) this.#moveTo(Math.max(BLOCK_BYTES, (this.length + bytes) * 2))
  }

  /** Allocates a new block, and moves the unfinished record into it. */
  #moveTo(blockBytes: number): void {
    const unfinished = this.#block.subarray(this.#start, this.#end)
    this.#block = Buffer.allocUnsafeSlow(blockBytes)
    this.#view = new DataView(this.#block.buffer, this.#block.byteOffset, this.#block.length)
    this.#block.set(unfinished, 0)
    this.#start = 0
    this.#end = unfinished.length
  }
}

/**
 * An upper bound for a string's UTF-8 length: three bytes per character. Long strings are measured, which is cheaper than over-allocating.
 */
function utf8BytesMax(value: string): number {
  return value.length < EXACT_LENGTH_CHARS_MIN ? value.length * 3 : Buffer.byteLength(value)
}

/**
 * Reads what ByteWriter wrote. Strings are copies: they keep nothing else alive.
 *
 * Every method throws StoreError MUSTER_DATA_DAMAGED when the bytes end too soon.
 */
export class ByteReader {
  readonly #bytes: Buffer
  readonly #end: number
  #at: number

  constructor(bytes: Uint8Array, at = 0, end = bytes.length) {
    this.#bytes = Buffer.isBuffer(bytes) ? bytes : Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length)
    this.#at = at
    this.#end = end
  }

  u8(): number {
    return this.#bytes[this.#take(1)] as number
  }

  u32(): number {
    return int32At(this.#bytes, this.#take(4)) >>> 0
  }

  f64(): number {
    const value = f64At(this.#bytes, this.#take(8))
    // Returns a small integer, which V8 stores inline. As a double, each index of each node would be a separate heap object.
    return Object.is(value | 0, value) ? value | 0 : value
  }

  u64(): bigint {
    return this.#bytes.readBigUInt64BE(this.#take(8))
  }

  string(): string {
    const length = this.u32()
    const at = this.#take(length)
    return utf8At(this.#bytes, at, at + length)
  }

  /** The next bytes, as a view. */
  bytes(length: number): Buffer {
    const at = this.#take(length)
    return this.#bytes.subarray(at, at + length)
  }

  /** Everything up to the end, as text. */
  text(): string {
    const at = this.#take(this.remaining)
    return utf8At(this.#bytes, at, this.#end)
  }

  /** How many bytes are left. */
  get remaining(): number {
    return this.#end - this.#at
  }

  /** Checks that nothing is left over. */
  end(): void {
    if (this.remaining !== 0) throw damagedDataError(`${this.remaining} bytes too many`)
  }

  #take(bytes: number): number {
    const at = this.#at
    if (at + bytes > this.#end) throw damagedDataError('cut short')
    this.#at = at + bytes
    return at
  }
}

/** Reads without a bounds check. Buffer's own readers validate their arguments, which is slow until V8 has optimized them. */
export function int32At(bytes: Uint8Array, at: number): number {
  const high = ((bytes[at] as number) << 24) | ((bytes[at + 1] as number) << 16)
  return high | ((bytes[at + 2] as number) << 8) | (bytes[at + 3] as number)
}

/** Reads a double without a bounds check, like `int32At`. */
export function f64At(bytes: Uint8Array, at: number): number {
  DOUBLE.setInt32(0, int32At(bytes, at))
  DOUBLE.setInt32(4, int32At(bytes, at + 4))
  return DOUBLE.getFloat64(0)
}

/** Passes no encoding, because UTF-8 is the default and naming it costs a lookup. */
export function utf8At(bytes: Buffer, from: number, to: number): string {
  return bytes.toString(undefined, from, to)
}

function damagedDataError(reason: string): StoreError {
  return new StoreError('MUSTER_DATA_DAMAGED', `cannot read stored data: ${reason}`)
}
