/**
 * The buffer of events that the Live page shows. It is bounded by count and by total length, since a value may be a megabyte long.
 * `stream.ts` fills it.
 */
import type { KeyEvent } from '../../api/keys.ts'

/** Beyond this number, the oldest entries are dropped. */
export const ENTRIES_MAX = 10_000
const CHARS_MAX = 32 * 1024 * 1024

export interface EventEntry {
  /** A unique, increasing id. */
  readonly id: number
  readonly event: KeyEvent
  /** The time of the event in milliseconds since 1970. Undefined for a replayed event that carries no time. */
  readonly timeMs: number | undefined
}

/** Marks a gap where events are missing. */
export interface GapEntry {
  readonly id: number
  /** What to tell the user about it. */
  readonly gap: string
}

export type LiveEntry = EventEntry | GapEntry

export class EventLog {
  /** Newest last. */
  #entries: LiveEntry[] = []
  #chars = 0
  #droppedCount = 0

  /** Newest last. */
  get entries(): readonly LiveEntry[] {
    return this.#entries
  }

  /** The number of entries dropped to stay within the bounds. */
  get droppedCount(): number {
    return this.#droppedCount
  }

  add(added: readonly LiveEntry[]): void {
    for (const entry of added) {
      this.#entries.push(entry)
      this.#chars += charsOf(entry)
    }
    let surplus = Math.max(0, this.#entries.length - ENTRIES_MAX)
    for (const entry of this.#entries.slice(0, surplus)) this.#chars -= charsOf(entry)
    for (; this.#chars > CHARS_MAX && surplus < this.#entries.length - 1; surplus++) {
      this.#chars -= charsOf(this.#entries[surplus] as LiveEntry)
    }
    this.#entries.splice(0, surplus)
    this.#droppedCount += surplus
  }

  clear(): void {
    this.#entries = []
    this.#chars = 0
    this.#droppedCount = 0
  }
}

function charsOf(entry: LiveEntry): number {
  if (!('event' in entry)) return 0
  const { node, prevNode } = entry.event
  return node.key.length + (node.value?.length ?? 0) + (prevNode?.value?.length ?? 0)
}
