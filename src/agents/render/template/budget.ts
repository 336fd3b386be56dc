/**
 * What one render may use: steps for its time, and bytes for its memory.
 *
 * Owns: the bounds, and the size of values. Leaves to others: counting steps (steps), the price of a call (functions).
 *
 * Bytes are held and freed again, because a loop may well go through more data than fits at once.
 */
import { FunctionError } from './errors.ts'
import { Steps } from './steps.ts'
import { isList, isMap, Numeral, Struct, type Value } from './values.ts'

export interface Limits {
  readonly steps: number
  readonly bytes: number
}

/** A step is about the work of one simple action. The bytes leave a heap of 512 MiB room for the keys, and for one copy of the longest text. */
export const RENDER_LIMITS: Limits = { steps: 50_000_000, bytes: 192 * 1024 * 1024 }
/** Lists and maps within each other, for all that walks them by recursion. A key has at most 256 levels. */
const VALUE_DEPTH_MAX = 300

/** V8 needs two as soon as one character of a text is beyond Latin-1. */
export const CHAR_BYTES = 2
/** A number or the head of a text, with its place in a list. */
export const ITEM_BYTES = 40
/** A map or record without its entries. */
export const MAP_BYTES = 200
/** Of each item that is measured. That pays for making it, too. */
const ITEM_STEPS = 0.25
/** Below this, measuring a value again is cheaper than remembering it. */
const REMEMBERED_BYTES_MIN = 2048

/** All its methods throw a FunctionError when it is used up. */
export class Budget extends Steps {
  readonly #limits: Limits
  #large = new WeakMap<object, { readonly bytes: number; holders: number }>()
  #bytes = 0

  constructor(limits = RENDER_LIMITS) {
    super(limits.steps)
    this.#limits = limits
  }

  /** What has been spent, and what is held now. */
  get used(): Limits {
    return { steps: this.spent, bytes: this.#bytes }
  }

  /** Asks for room before something is built that may be far larger than what it is made of. */
  need(bytes: number): void {
    if (this.#bytes + bytes <= this.#limits.bytes) return
    throw new FunctionError(
      `the template needs more than ${this.#limits.bytes} bytes of memory: build smaller values, or split it into several files`,
    )
  }

  holdBytes(bytes: number): void {
    this.need(bytes)
    this.#bytes += bytes
  }

  freeBytes(bytes: number): void {
    this.#bytes -= bytes
  }

  /** Counts a value until it is freed. A large list or map counts once, however many hold it. */
  hold(value: Value): void {
    this.holdBytes(this.#changeHolders(value, 1))
  }

  free(value: Value): void {
    this.freeBytes(this.#changeHolders(value, -1))
  }

  /** The template begins again, with the steps that are left. */
  freeAll(): void {
    this.#bytes = 0
    this.#large = new WeakMap()
  }

  /** @returns the bytes that come or go with this holder. */
  #changeHolders(value: Value, change: 1 | -1): number {
    const bytes = this.sizeOf(value)
    const large = bytes >= REMEMBERED_BYTES_MIN && typeof value === 'object' && value !== null && this.#large.get(value)
    if (!large) return bytes
    const isShared = large.holders > 0 && large.holders + change > 0
    large.holders += change
    return isShared ? 0 : bytes
  }

  /** A part that a value has twice counts twice, since it is printed twice. */
  sizeOf(value: Value): number {
    if (typeof value === 'string') return ITEM_BYTES + CHAR_BYTES * value.length
    if (typeof value !== 'object' || value === null) return ITEM_BYTES
    if (value instanceof Numeral) return 2 * ITEM_BYTES + CHAR_BYTES * value.text.length
    const known = this.#large.get(value)
    if (known !== undefined) return known.bytes
    const bytes = this.#measure(value instanceof Struct ? value.fields : value)
    if (bytes >= REMEMBERED_BYTES_MIN) this.#large.set(value, { bytes, holders: 0 })
    return bytes
  }

  #measure(value: Value): number {
    let bytes = 2 * ITEM_BYTES
    if (isList(value)) {
      this.spend(value.length * ITEM_STEPS)
      for (const item of value) bytes += this.sizeOf(item)
    } else if (isMap(value)) {
      this.spend(2 * value.size * ITEM_STEPS)
      bytes = MAP_BYTES
      for (const [name, item] of value) bytes += CHAR_BYTES * name.length + ITEM_BYTES + this.sizeOf(item)
    }
    return bytes
  }
}

/** @throws FunctionError where the stack might not last. */
export function checkDepth(depth: number): void {
  if (depth > VALUE_DEPTH_MAX)
    throw new FunctionError(`lists and maps nest deeper than ${VALUE_DEPTH_MAX}: make the value flatter`)
}
