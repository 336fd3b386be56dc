/**
 * A size-limited cache of rendered response bodies, so that an unchanged service is rendered only once. The oldest entry is evicted first.
 */

/** The approximate memory of an entry, without its key and body. */
const ENTRY_OVERHEAD_BYTES = 512
/** An entry larger than this fraction of the cache is not stored, since it would evict too many others. */
const ENTRY_FRACTION_MAX = 1 / 4

export interface BodyKey {
  readonly resource: string
  /** Two bodies with the same resource and version are identical. */
  readonly version: string
}

export class BodyCache<Body> {
  readonly #bytesMax: number
  /** Keyed by resource, oldest first. */
  readonly #entries = new Map<string, { readonly body: Body; readonly version: string; readonly cost: number }>()
  #bytes = 0

  constructor(bytesMax: number) {
    this.#bytesMax = bytesMax
  }

  find({ resource, version }: BodyKey): Body | undefined {
    const entry = this.#entries.get(resource)
    return entry?.version === version ? entry.body : undefined
  }

  /** Whether `store` would keep a body of this size. */
  fits(resource: string, bytes: number): boolean {
    return costOf(resource, bytes) <= this.#bytesMax * ENTRY_FRACTION_MAX
  }

  store({ resource, version }: BodyKey, body: Body, bytes: number): void {
    this.drop(resource)
    if (!this.fits(resource, bytes)) return
    const cost = costOf(resource, bytes)
    this.#entries.set(resource, { version, body, cost })
    this.#bytes += cost
    for (const oldest of this.#entries.keys()) {
      if (this.#bytes <= this.#bytesMax) return
      this.drop(oldest)
    }
  }

  drop(resource: string): void {
    this.#bytes -= this.#entries.get(resource)?.cost ?? 0
    this.#entries.delete(resource)
  }
}

function costOf(resource: string, bytes: number): number {
  return bytes + 2 * resource.length + ENTRY_OVERHEAD_BYTES
}
