/**
 * Evenly spaced samples of a tree's running checksum, with which two members locate where their trees diverge.
 *
 * A tree of up to 1,024 nodes has one sample per node. A larger one has 512 to 1,024 samples, so they are cheap to compute and send.
 * `digest.ts` supplies the text that is summed.
 */
import { crc32 } from 'node:zlib'

const SAMPLES_MAX = 1024

/** The part of the samples that is sent to another member. Sum `i` covers the first `(i + 1) * spacing` nodes. */
export interface SampledSums {
  /** A power of two. */
  readonly spacing: number
  readonly sums: readonly number[]
}

/** The first difference is after the key `after`, and at or before `upTo`. Undefined means the start or the end of the tree. */
export interface DivergentRange {
  readonly after: string | undefined
  readonly upTo: string | undefined
}

export class ChecksumSamples implements SampledSums {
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

  /** @param text The nodes since the last call. @param count The number of nodes so far. @param key The key of the last node. */
  add(text: string, count: number, key: string): void {
    this.#sum = crc32(text, this.#sum)
    if (count % this.#spacing !== 0) return
    this.#sums.push(this.#sum)
    this.#keys.push(key)
    if (this.#sums.length < SAMPLES_MAX) return
    this.#spacing *= 2
    this.#sums = this.#sums.filter((_, at) => at % 2 === 1)
    this.#keys = this.#keys.filter((_, at) => at % 2 === 1)
  }

  /** Returns the range of this tree's keys in which another tree first differs. */
  findDivergence(other: SampledSums): DivergentRange {
    const spacing = Math.max(this.#spacing, other.spacing)
    const positionOf = (sums: SampledSums, count: number): number => count / sums.spacing - 1
    let after: string | undefined
    for (let count = spacing; positionOf(this, count) < this.#sums.length; count += spacing) {
      const key = this.#keys[positionOf(this, count)]
      if (this.#sums[positionOf(this, count)] !== other.sums[positionOf(other, count)]) return { after, upTo: key }
      after = key
    }
    return { after, upTo: undefined }
  }
}
