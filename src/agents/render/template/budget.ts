/**
 * Limits the resources of one rendering: steps for time, and bytes for memory. It also estimates the size of values.
 *
 * `steps.ts` counts the steps, and `functions.ts` charges for calls. Bytes are held and freed again, because a loop may process more data
 * than fits at once.
 */
import { FunctionError } from './errors.ts'
import { StepBudget } from './steps.ts'
import { isList, isMap, Numeral, Struct, type Value } from './values.ts'

export interface RenderCost {
  readonly steps: number
  readonly bytes: number
}

/**
 * A step is about the work of one simple action. With a heap of 512 MiB, the byte limit leaves enough for the keys, and for one copy of the
 * longest text.
 */
export const RENDER_LIMITS: RenderCost = { steps: 50_000_000, bytes: 192 * 1024 * 1024 }
/** The deepest nesting of lists and maps, for all code that walks them recursively. A key has at most 256 levels. */
const VALUE_DEPTH_MAX = 300

/** V8 uses two bytes per character as soon as one character of a string is beyond Latin-1. */
export const CHAR_BYTES = 2
/** The size of a number or a string header, including its slot in a list. */
export const ITEM_BYTES = 40
/** The size of a map or struct without its entries. */
export const MAP_BYTES = 200
/** The cost of measuring one item. It also covers creating the item. */
const ITEM_STEPS = 0.25
/** Below this size, measuring a value again is cheaper than caching its size. */
const CACHED_BYTES_MIN = 2048

/** All methods throw a FunctionError when the budget is exhausted. */
export class RenderBudget extends StepBudget {
  readonly #limits: RenderCost
  #largeValues = new WeakMap<object, { readonly bytes: number; refCount: number }>()
  #bytes = 0

  constructor(limits = RENDER_LIMITS) {
    super(limits.steps)
    this.#limits = limits
  }

  /** The steps spent so far, and the bytes held now. */
  get used(): RenderCost {
    return { steps: this.spent, bytes: this.#bytes }
  }

  /** Throws unless this many bytes are free. Call it before building a value that may be far larger than its inputs. */
  requireFreeBytes(bytes: number): void {
    if (this.#bytes + bytes <= this.#limits.bytes) return
    throw new FunctionError(
      `the template needs more than ${this.#limits.bytes} bytes of memory: build smaller values, or split it into several files`,
    )
  }

  holdBytes(bytes: number): void {
    this.requireFreeBytes(bytes)
    this.#bytes += bytes
  }

  freeBytes(bytes: number): void {
    this.#bytes -= bytes
  }

  /** Counts a value until it is freed. A large list or map counts once, however many references hold it. */
  hold(value: Value): void {
    this.holdBytes(this.#adjustRefCount(value, 1))
  }

  free(value: Value): void {
    this.freeBytes(this.#adjustRefCount(value, -1))
  }

  /** Call this before the template runs again. Spent steps are not refunded. */
  freeAll(): void {
    this.#bytes = 0
    this.#largeValues = new WeakMap()
  }

  /** @returns the bytes to add or release for this reference. */
  #adjustRefCount(value: Value, change: 1 | -1): number {
    const bytes = this.sizeOf(value)
    const large =
      bytes >= CACHED_BYTES_MIN && typeof value === 'object' && value !== null && this.#largeValues.get(value)
    if (!large) return bytes
    const isShared = large.refCount > 0 && large.refCount + change > 0
    large.refCount += change
    return isShared ? 0 : bytes
  }

  /** A part that occurs twice in a value counts twice, since it is printed twice. */
  sizeOf(value: Value): number {
    if (typeof value === 'string') return ITEM_BYTES + CHAR_BYTES * value.length
    if (typeof value !== 'object' || value === null) return ITEM_BYTES
    if (value instanceof Numeral) return 2 * ITEM_BYTES + CHAR_BYTES * value.text.length
    const known = this.#largeValues.get(value)
    if (known !== undefined) return known.bytes
    const bytes = this.#measure(value instanceof Struct ? value.fields : value)
    if (bytes >= CACHED_BYTES_MIN) this.#largeValues.set(value, { bytes, refCount: 0 })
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

/** @throws FunctionError if the nesting could overflow the stack. */
export function checkDepth(depth: number): void {
  if (depth > VALUE_DEPTH_MAX)
    throw new FunctionError(`lists and maps nest deeper than ${VALUE_DEPTH_MAX}: make the value flatter`)
}
