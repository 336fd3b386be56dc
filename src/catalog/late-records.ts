/**
 * Records of addresses that came before them.
 *
 * Both stand in the store, the record first, but they are told over two connections. Without its record an instance would be taken for one
 * of the default weight and priority.
 */
import type { Keys } from '../client/keys/keys.ts'
import type { Values } from './instance-list.ts'
import { parseAddress } from './names.ts'
import { readValues } from './reading.ts'

/** A record that has not been told of yet is asked for so long; then its address is shown without. Milliseconds. */
const RECORD_MS_MAX = 1_000

export class LateRecords {
  /** Of those ids that are known to have one. */
  readonly values = new Map<string, string>()
  readonly #client: Keys
  readonly #directory: string
  /** Ids that have none, as with the old registrator. */
  readonly #without = new Set<string>()

  constructor(client: Keys, directory: string) {
    this.#client = client
    this.#directory = directory
  }

  /** Asks once for those that are missing; undefined: none is. Never rejects: whom nobody answers is shown without. */
  look(addresses: Values, records: Values, signal: AbortSignal): Promise<void> | undefined {
    this.prune(addresses, records)
    const missing = [...addresses]
      .filter(([id, value]) => !records.has(id) && parseAddress(value) !== undefined)
      .map(([id]) => id)
      .filter((id) => !this.values.has(id) && !this.#without.has(id))
    return missing.length === 0 ? undefined : this.#read(missing, signal)
  }

  /** Forgets those that have been told by now, or whose address is gone. */
  prune(addresses: Values, records: Values): void {
    for (const id of [...this.values.keys(), ...this.#without]) {
      if (addresses.has(id) && !records.has(id)) continue
      this.values.delete(id)
      this.#without.delete(id)
    }
  }

  async #read(ids: readonly string[], signal: AbortSignal): Promise<void> {
    try {
      const soon = AbortSignal.any([signal, AbortSignal.timeout(RECORD_MS_MAX)])
      const read = await readValues(this.#client, this.#directory, { signal: soon, quorum: true })
      for (const id of ids) {
        const record = read.values.get(id)
        if (record === undefined) this.#without.add(id)
        else this.values.set(id, record)
      }
    } catch {
      // What keeps it from being read is told by whoever follows the records.
    }
  }
}
