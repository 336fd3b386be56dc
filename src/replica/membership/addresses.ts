/**
 * Where other members may be, besides the peer URLs in the list of members.
 *
 * Owns: these further URLs, and the order in which all are tried. They are never replicated or written: the list changes only when an
 * operator says so. Whoever answers at such a URL has to pass the handshake like anybody else.
 */
import type { MemberId } from '../../raft/types.ts'

export class Addresses {
  readonly #further = new Map<MemberId, readonly string[]>()
  /** Members that last answered at a further URL. */
  readonly #reached = new Map<MemberId, string>()

  /** The listed URLs come first until another has answered: flags that are out of date name addresses where nobody is. */
  of(id: MemberId, listed: readonly string[]): readonly string[] {
    const further = this.#further.get(id) ?? []
    const reached = further.filter((url) => url === this.#reached.get(id))
    return [...new Set([...reached, ...listed, ...further])]
  }

  /** Replaces what was known of `id`. Returns whether that is news. */
  suggest(id: MemberId, urls: readonly string[]): boolean {
    if (urls.join() === (this.#further.get(id) ?? []).join()) return false
    this.#further.set(id, urls)
    return true
  }

  /** `id` has answered at `url`. Returns whether the order may have changed. */
  reached(id: MemberId, url: string): boolean {
    if (!this.#further.has(id)) return false
    this.#reached.set(id, url)
    return true
  }

  keepOnly(isKept: (id: MemberId) => boolean): void {
    for (const id of this.#further.keys()) {
      if (isKept(id)) continue
      this.#further.delete(id)
      this.#reached.delete(id)
    }
  }
}
