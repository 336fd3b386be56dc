/**
 * Bodies of answers that were rendered before, so that an unchanged service is rendered once.
 *
 * Owns: the bound of their memory. The one that was rendered longest ago goes first.
 */

/** What an entry takes beside its question and its bytes, roughly. */
const ENTRY_BYTES = 512
/** A larger part of the room would push out too many others. */
const BODY_PART_MAX = 1 / 4

export interface BodyKey {
  readonly question: string
  /** Bodies of one question and version are equal. */
  readonly version: string
}

export class KeptBodies<Body> {
  readonly #bytesMax: number
  /** By question, oldest first. */
  readonly #entries = new Map<string, { readonly body: Body; readonly version: string; readonly cost: number }>()
  #bytes = 0

  constructor(bytesMax: number) {
    this.#bytesMax = bytesMax
  }

  find({ question, version }: BodyKey): Body | undefined {
    const entry = this.#entries.get(question)
    return entry?.version === version ? entry.body : undefined
  }

  keep({ question, version }: BodyKey, body: Body, bytes: number): void {
    this.#drop(question)
    const cost = bytes + 2 * question.length + ENTRY_BYTES
    if (cost > this.#bytesMax * BODY_PART_MAX) return
    this.#entries.set(question, { version, body, cost })
    this.#bytes += cost
    for (const oldest of this.#entries.keys()) {
      if (this.#bytes <= this.#bytesMax) return
      this.#drop(oldest)
    }
  }

  #drop(question: string): void {
    this.#bytes -= this.#entries.get(question)?.cost ?? 0
    this.#entries.delete(question)
  }
}
