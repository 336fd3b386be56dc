/**
 * Tracks extra URLs at which other members may be reachable, besides those in the member list, and the order in which to try them.
 *
 * Extra URLs are never replicated or saved, because only an operator changes the list. A peer at such a URL has to pass the usual
 * handshake.
 */
import type { MemberId } from '../../raft/types.ts'

export class PeerAddresses {
  readonly #extraUrls = new Map<MemberId, readonly string[]>()
  /** The URL at which each member with extra URLs was last reached. */
  readonly #reached = new Map<MemberId, string>()

  /** Returns the URLs to try. Listed URLs come first until an extra URL has worked, because outdated flags can name dead addresses. */
  urlsToTry(id: MemberId, listed: readonly string[]): readonly string[] {
    const extra = this.#extraUrls.get(id) ?? []
    const reached = extra.filter((url) => url === this.#reached.get(id))
    return [...new Set([...reached, ...listed, ...extra])]
  }

  /** Replaces the extra URLs of `id`. Returns whether they changed. */
  setExtraUrls(id: MemberId, urls: readonly string[]): boolean {
    if (urls.join() === (this.#extraUrls.get(id) ?? []).join()) return false
    this.#extraUrls.set(id, urls)
    return true
  }

  /** Records that `id` was reached at `url`. Returns whether the order may have changed. */
  markReached(id: MemberId, url: string): boolean {
    if (!this.#extraUrls.has(id)) return false
    this.#reached.set(id, url)
    return true
  }

  keepOnly(isKept: (id: MemberId) => boolean): void {
    for (const id of this.#extraUrls.keys()) {
      if (isKept(id)) continue
      this.#extraUrls.delete(id)
      this.#reached.delete(id)
    }
  }
}
