/**
 * Fingerprints of nodes and of whole trees.
 *
 * A fingerprint covers the path, kind, value, and whether there is a TTL. It excludes indexes and the remaining TTL, which differ between
 * any two clusters. The hash is MurmurHash3 (x86, 128 bits) over UTF-16. It detects accidents but not attacks; a cryptographic hash through
 * Node.js costs twenty times as much.
 */
import type { TreeNode } from './tree.ts'

/** 128 bits as four signed 32-bit integers. */
export interface Fingerprint {
  readonly a: number
  readonly b: number
  readonly c: number
  readonly d: number
}

export function hashPath(path: string): Fingerprint {
  return murmur(path, 0)
}

/** The fingerprint of a node, including its path. */
export function hashNode(node: TreeNode): Fingerprint {
  const kind = node.dir ? 1 : 2
  const ttlFlag = node.ttlSeconds === undefined ? 0 : 4
  // A path that a request can carry contains no NUL, so the separator is unambiguous.
  return murmur(`${node.path}\0${node.value}`, kind + ttlFlag)
}

export function isSameHash(one: Fingerprint, other: Fingerprint): boolean {
  return one.a === other.a && one.b === other.b && one.c === other.c && one.d === other.d
}

/** An order-independent digest of nodes. */
export class NodeSetDigest {
  #a = 0
  #b = 0
  #c = 0
  #d = 0
  #nodes = 0

  /** The number of nodes added. */
  get nodes(): number {
    return this.#nodes
  }

  /** @param fingerprint The result of `hashNode`. */
  add(fingerprint: Fingerprint): void {
    // Uses addition rather than XOR, so that a node that is added twice does not cancel out.
    this.#a = (this.#a + fingerprint.a) | 0
    this.#b = (this.#b + fingerprint.b) | 0
    this.#c = (this.#c + fingerprint.c) | 0
    this.#d = (this.#d + fingerprint.d) | 0
    this.#nodes += 1
  }

  /** 32 hex digits. */
  toString(): string {
    return [this.#a, this.#b, this.#c, this.#d].map((lane) => (lane >>> 0).toString(16).padStart(8, '0')).join('')
  }
}

const C1 = 0x239b961b
const C2 = 0xab0e9789 | 0
const C3 = 0x38b34ae5
const C4 = 0xa1e38b93 | 0

/** MurmurHash3_x86_128 over the text's UTF-16LE bytes. */
function murmur(text: string, seed: number): Fingerprint {
  const { length } = text
  let a = seed
  let b = seed
  let c = seed
  let d = seed
  const whole = length - (length % 8)
  for (let at = 0; at < whole; at += 8) {
    a = mix(a, scramble(wordAt(text, at), C1, C2, 15), b, 19, 0x561ccd1b)
    b = mix(b, scramble(wordAt(text, at + 2), C2, C3, 16), c, 17, 0x0bcaa747)
    c = mix(c, scramble(wordAt(text, at + 4), C3, C4, 17), d, 15, 0x96cd1c35 | 0)
    d = mix(d, scramble(wordAt(text, at + 6), C4, C1, 18), a, 13, 0x32ac3b17)
  }
  // Past the end of the text, charCodeAt returns NaN, which bitwise operators treat as 0.
  if (whole < length) {
    a ^= scramble(wordAt(text, whole), C1, C2, 15)
    b ^= scramble(wordAt(text, whole + 2), C2, C3, 16)
    c ^= scramble(wordAt(text, whole + 4), C3, C4, 17)
    d ^= scramble(wordAt(text, whole + 6), C4, C1, 18)
  }
  const bytes = length * 2
  a ^= bytes
  b ^= bytes
  c ^= bytes
  d ^= bytes
  a = (a + b + c + d) | 0
  b = avalanche((b + a) | 0)
  c = avalanche((c + a) | 0)
  d = avalanche((d + a) | 0)
  a = (avalanche(a) + b + c + d) | 0
  return { a, b: (b + a) | 0, c: (c + a) | 0, d: (d + a) | 0 }
}

function wordAt(text: string, at: number): number {
  return text.charCodeAt(at) | (text.charCodeAt(at + 1) << 16)
}

function scramble(word: number, before: number, after: number, rotation: number): number {
  const mixed = Math.imul(word, before)
  return Math.imul((mixed << rotation) | (mixed >>> (32 - rotation)), after)
}

function mix(lane: number, word: number, next: number, rotation: number, plus: number): number {
  const mixed = lane ^ word
  return (Math.imul(((mixed << rotation) | (mixed >>> (32 - rotation))) + next, 5) + plus) | 0
}

function avalanche(lane: number): number {
  let mixed = lane
  mixed = Math.imul(mixed ^ (mixed >>> 16), 0x85ebca6b)
  mixed = Math.imul(mixed ^ (mixed >>> 13), 0xc2b2ae35)
  return mixed ^ (mixed >>> 16)
}
