/**
 * A compact FIFO queue of numbers, for up to hundreds of thousands of them.
 */
import assert from 'node:assert'

/** A ring buffer of 64-bit floats that doubles its capacity when it is full. */
export class NumberQueue {
  #ring = new Float64Array(64)
  #head = 0
  #length = 0

  get length(): number {
    return this.#length
  }

  push(value: number): void {
    if (this.#length === this.#ring.length) this.#grow()
    this.#ring[(this.#head + this.#length) & (this.#ring.length - 1)] = value
    this.#length += 1
  }

  /** Removes and returns the oldest number. The queue must not be empty. */
  shift(): number {
    const value = this.first()
    this.#head = (this.#head + 1) & (this.#ring.length - 1)
    this.#length -= 1
    return value
  }

  /** The oldest. The queue must not be empty. */
  first(): number {
    assert(this.#length > 0, 'the queue must not be empty when its first number is accessed')
    return this.#ring[this.#head] as number
  }

  /** The newest. The queue must not be empty. */
  last(): number {
    assert(this.#length > 0, 'the queue must not be empty when its last number is accessed')
    return this.#ring[(this.#head + this.#length - 1) & (this.#ring.length - 1)] as number
  }

  #grow(): void {
    const ring = new Float64Array(this.#ring.length * 2)
    const tail = this.#ring.subarray(this.#head)
    ring.set(tail, 0)
    ring.set(this.#ring.subarray(0, this.#head), tail.length)
    this.#ring = ring
    this.#head = 0
  }
}
