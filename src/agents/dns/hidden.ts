/**
 * Hidden directories, as those of the instances' records: no watch above them tells what happens in them.
 *
 * Owns: reading them ahead, so that they are known when the store goes away; again when something beside them has changed; and now
 * and then while they are asked for. Leaves to others: which directories, what the values mean.
 */
import { idIn, type Values } from '../../catalog/instance-list.ts'
import { isNothingThere, type Keys } from '../../client/keys.ts'

const FRESH_MS_DEFAULT = 10_000
/** An answer waits for a reading no longer; then it goes without. Milliseconds. */
const READ_MS_MAX = 1_000
/** Directories that are read ahead at a time. */
const AHEAD_MAX = 8

const NONE: Values = new Map()

interface Kept {
  values: Values
  readAtMs: number
  /** Changes beside it so far, and how many of them the last reading has seen: an answer waits for one that has seen all. */
  changes: number
  seen: number
  reading: { readonly sees: number; readonly values: Promise<Values> } | undefined
}

export interface HiddenOptions {
  readonly client: Keys
  readonly signal: AbortSignal
  /** Values are others than before. */
  readonly onChange: () => void
  /** What is older is read again behind an answer. Milliseconds; 10 s. */
  readonly freshMs?: number
  /** Directories that are remembered; the oldest goes first. All when missing. */
  readonly keptMax?: number
}

export class HiddenDirectories {
  readonly #options: HiddenOptions
  readonly #kept = new Map<string, Kept>()
  readonly #ahead = new Set<string>()
  #readers = 0

  constructor(options: HiddenOptions) {
    this.#options = options
  }

  /** What stands in a directory, at once where it is known. Never rejects. */
  read(path: string): Values | Promise<Values> {
    const kept = this.#of(path)
    if (kept.seen < kept.changes) return this.#load(path, kept)
    this.refresh(path)
    return kept.values
  }

  /** Has a directory read again, if that was long ago. */
  refresh(path: string): void {
    const kept = this.#kept.get(path)
    const { freshMs = FRESH_MS_DEFAULT } = this.#options
    if (kept !== undefined && performance.now() - kept.readAtMs > freshMs) void this.#load(path, kept)
  }

  /** Something beside them has changed: they are read ahead. */
  outdate(paths: Iterable<string>): void {
    for (const path of paths) {
      this.#of(path).changes += 1
      this.#ahead.add(path)
    }
    while (this.#readers < AHEAD_MAX && this.#readers < this.#ahead.size) void this.#readAhead()
  }

  /** Forgets all but these, and reads them ahead. */
  keepOnly(paths: ReadonlySet<string>): void {
    this.forgetOthers(paths)
    this.#ahead.clear()
    this.outdate(paths)
  }

  forgetOthers(paths: ReadonlySet<string>): void {
    for (const path of this.#kept.keys()) if (!paths.has(path)) this.#kept.delete(path)
  }

  /** Directories that are remembered. */
  get size(): number {
    return this.#kept.size
  }

  async #readAhead(): Promise<void> {
    this.#readers += 1
    for (const path of this.#ahead) {
      this.#ahead.delete(path)
      const kept = this.#kept.get(path)
      if (kept !== undefined && kept.seen < kept.changes) await this.#load(path, kept)
      if (this.#options.signal.aborted) break
    }
    this.#readers -= 1
  }

  #of(path: string): Kept {
    let kept = this.#kept.get(path)
    if (kept === undefined) {
      kept = { values: NONE, readAtMs: -Infinity, changes: 1, seen: 0, reading: undefined }
      this.#kept.set(path, kept)
      const [oldest = path] = this.#kept.keys()
      if (this.#kept.size > (this.#options.keptMax ?? Infinity)) this.#kept.delete(oldest)
    }
    return kept
  }

  #load(path: string, kept: Kept): Promise<Values> {
    const sees = kept.changes
    if (kept.reading?.sees === sees) return kept.reading.values
    const values = this.#ask(path, kept.seen > 0).then((read) => {
      kept.readAtMs = performance.now()
      if (kept.reading?.values === values) kept.reading = undefined
      // An older reading may end after a newer one.
      if (sees < kept.seen) return kept.values
      kept.seen = sees
      if (read === undefined || isSame(read, kept.values)) return kept.values
      kept.values = read
      this.#options.onChange()
      return read
    })
    kept.reading = { sees, values }
    return values
  }

  /** @returns undefined: nobody answers in time, or we may not read it. */
  async #ask(path: string, quorum: boolean): Promise<Values | undefined> {
    const { client, signal } = this.#options
    try {
      const soon = AbortSignal.any([signal, AbortSignal.timeout(READ_MS_MAX)])
      const { node } = await client.get(path, { signal: soon, quorum })
      const values = new Map<string, string>()
      for (const { key = '', value } of node.nodes ?? []) {
        const id = idIn(path, key)
        if (id !== undefined && value !== undefined) values.set(id, value)
      }
      return values
    } catch (error) {
      return isNothingThere(error) ? NONE : undefined
    }
  }
}

function isSame(one: Values, other: Values): boolean {
  if (one.size !== other.size) return false
  for (const [id, value] of one) if (other.get(id) !== value) return false
  return true
}
