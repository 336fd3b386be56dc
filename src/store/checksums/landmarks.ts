/**
 * Running sums of a tree at even distances, by which two members tell where their trees part.
 *
 * Owns: how many there are and how they are compared. A tree of up to 1,024 nodes has one for each of them; a larger one has 512
 * to 1,024 of them, so they cost next to nothing to make and to send. Leaves to others: what is summed up (`digest.ts`).
 */
import { crc32 } from 'node:zlib'

const LANDMARKS_MAX = 1024

/** What another member needs to know of them. Sum `i` stands for the nodes up to number `(i + 1) * spacing`. */
export interface Sums {
  /** A power of two. */
  readonly spacing: number
  readonly sums: readonly number[]
}

/** The first difference lies behind the key `after` (undefined: from the top) and not behind `upTo` (undefined: to the end). */
export interface Parting {
  readonly after: string | undefined
  readonly upTo: string | undefined
}

export class Landmarks implements Sums {
  #spacing = 1
  #sums: number[] = []
  #keys: string[] = []
  #sum = 0

  get spacing(): number {
    return this.#spacing
  }

  get sums(): readonly number[] {
    return this.#sums
  }

  /** @param text All nodes since the last call. @param count All nodes so far. @param key Of the last one. */
  add(text: string, count: number, key: string): void {
    this.#sum = crc32(text, this.#sum)
    if (count % this.#spacing !== 0) return
    this.#sums.push(this.#sum)
    this.#keys.push(key)
    if (this.#sums.length < LANDMARKS_MAX) return
    this.#spacing *= 2
    this.#sums = this.#sums.filter((_, at) => at % 2 === 1)
    this.#keys = this.#keys.filter((_, at) => at % 2 === 1)
  }

  /** Where another tree parts from this one, in keys of this one. */
  partingFrom(other: Sums): Parting {
    const spacing = Math.max(this.#spacing, other.spacing)
    const place = (sums: Sums, count: number): number => count / sums.spacing - 1
    let after: string | undefined
    for (let count = spacing; place(this, count) < this.#sums.length; count += spacing) {
      const key = this.#keys[place(this, count)]
      if (this.#sums[place(this, count)] !== other.sums[place(other, count)]) return { after, upTo: key }
      after = key
    }
    return { after, upTo: undefined }
  }
}
