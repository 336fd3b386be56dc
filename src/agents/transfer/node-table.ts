/**
 * A hash table in typed arrays that holds the state of millions of paths.
 *
 * A slot takes 21 bytes, and the number of slots is a power of two, so a node takes 30 to 60 bytes. Paths and values are not stored. To get
 * the name of an entry, read the tree again.
 *
 * A path and a node's content are each represented by a 64-bit hash. Among a million paths, the chance of a collision is one in 30 million.
 */
import assert from 'node:assert'
import type { Fingerprint } from './fingerprint.ts'

const SLOTS_MIN = 1 << 12
/** Imports of more than 100 million nodes are not supported. */
const SLOTS_MAX = 1 << 28
const LOAD_FACTOR_MAX = 0.7

/** The bit flags of an entry. */
export const NodeFlag = {
  /** The path was in the last listing of the target. */
  target: 1,
  /** The path was in the last listing of the source. */
  source: 2,
  /** This run copied the node, or found it equal. So it may remove the node when the source does. */
  imported: 4,
  /** The path is a directory at the target. */
  directory: 8,
  /** An event has set the content since the current verification began. */
  changed: 16,
} as const

/** Entries by path. A slot number is valid until the next `put`. */
export class NodeTable {
  #words = new Int32Array(SLOTS_MIN * 4)
  #expiry = new Int32Array(SLOTS_MIN)
  #flags = new Uint8Array(SLOTS_MIN)
  #slots = SLOTS_MIN
  #size = 0

  /** The number of entries. */
  get size(): number {
    return this.#size
  }

  /** Returns the slot of a path, or -1 if it is unknown. @param path The result of `hashPath`. */
  find(path: Fingerprint): number {
    const slot = this.#probe(path.a, path.b)
    return this.#isFree(slot) ? -1 : slot
  }

  /** Sets the content of a path, adding an entry if needed. Returns its slot. */
  put(path: Fingerprint, content: Fingerprint): number {
    if (this.#size >= this.#slots * LOAD_FACTOR_MAX) this.#grow()
    const slot = this.#probe(path.a, path.b)
    if (this.#isFree(slot)) {
      this.#size += 1
      this.#words[slot * 4] = path.a
      this.#words[slot * 4 + 1] = path.b | 1
    }
    this.#words[slot * 4 + 2] = content.a
    this.#words[slot * 4 + 3] = content.b
    return slot
  }

  hasContent(slot: number, content: Fingerprint): boolean {
    return this.#words[slot * 4 + 2] === content.a && this.#words[slot * 4 + 3] === content.b
  }

  hasFlag(slot: number, flag: number): boolean {
    return ((this.#flags[slot] as number) & flag) === flag
  }

  setFlag(slot: number, setFlag: number): void {
    this.#flags[slot] = (this.#flags[slot] as number) | setFlag
  }

  clearFlag(slot: number, flag: number): void {
    this.#flags[slot] = (this.#flags[slot] as number) & ~flag
  }

  /** Clears a flag on all entries. */
  clearFlagOnAll(flag: number): void {
    for (let slot = 0; slot < this.#slots; slot += 1) this.clearFlag(slot, flag)
  }

  /** Counts the entries that have all of the `required` flags and none of the `excluded` flags. */
  count(required: number, excluded: number): number {
    let count = 0
    for (let slot = 0; slot < this.#slots; slot += 1) {
      const has = this.#flags[slot] as number
      if ((has & required) === required && (has & excluded) === 0) count += 1
    }
    return count
  }

  /** When the target's node expires, in seconds of the caller's clock. */
  expiry(slot: number): number {
    return this.#expiry[slot] as number
  }

  setExpiry(slot: number, seconds: number): void {
    this.#expiry[slot] = Math.min(seconds, 0x7fff_ffff)
  }

  #probe(high: number, low: number): number {
    const mask = this.#slots - 1
    // Bit 0 of the second word marks a slot as occupied, so it is not part of the hash.
    const wanted = low | 1
    let slot = (high ^ (low >>> 1)) & mask
    while (!this.#isFree(slot)) {
      if (this.#words[slot * 4] === high && this.#words[slot * 4 + 1] === wanted) return slot
      slot = (slot + 1) & mask
    }
    return slot
  }

  #isFree(slot: number): boolean {
    return ((this.#words[slot * 4 + 1] as number) & 1) === 0
  }

  #grow(): void {
    const before = { words: this.#words, expiry: this.#expiry, flags: this.#flags, slots: this.#slots }
    this.#slots *= 2
    assert(this.#slots <= SLOTS_MAX, 'trees of more than 100 million nodes are not supported')
    this.#words = new Int32Array(this.#slots * 4)
    this.#expiry = new Int32Array(this.#slots)
    this.#flags = new Uint8Array(this.#slots)
    for (let from = 0; from < before.slots; from += 1) {
      const low = before.words[from * 4 + 1] as number
      if ((low & 1) === 0) continue
      const to = this.#probe(before.words[from * 4] as number, low)
      this.#words.set(before.words.subarray(from * 4, from * 4 + 4), to * 4)
      this.#expiry[to] = before.expiry[from] as number
      this.#flags[to] = before.flags[from] as number
    }
  }
}
