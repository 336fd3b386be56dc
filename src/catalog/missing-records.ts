/**
 * Fetches the records of instances whose address has arrived before their record.
 *
 * The record is written first, but the two are watched over separate connections. Without its record, an instance would get the default
 * weight and priority.
 */
import type { Keys } from '../client/keys/keys.ts'
import type { ValuesById } from './instance-list.ts'
import { parseAddress } from './names.ts'
import { readValues } from './read-services.ts'

/** The timeout for reading missing records. After it, the addresses are listed without them. */
const READ_TIMEOUT_MS = 1_000

export class MissingRecordFetcher {
  /** The fetched records, by instance id. */
  readonly values = new Map<string, string>()
  readonly #client: Keys
  readonly #directory: string
  /** Instances that have no record, such as those of the original Registrator. */
  readonly #idsWithoutRecord = new Set<string>()

  constructor(client: Keys, directory: string) {
    this.#client = client
    this.#directory = directory
  }

  /** Reads the missing records once. Returns undefined if none is missing. Never rejects: on failure the records stay missing. */
  fetchMissing(addresses: ValuesById, records: ValuesById, signal: AbortSignal): Promise<void> | undefined {
    this.prune(addresses, records)
    const missing = [...addresses]
      .filter(([id, value]) => !records.has(id) && parseAddress(value) !== undefined)
      .map(([id]) => id)
      .filter((id) => !this.values.has(id) && !this.#idsWithoutRecord.has(id))
    return missing.length === 0 ? undefined : this.#read(missing, signal)
  }

  /** Drops fetched records that the watch has delivered by now, or whose address is gone. */
  prune(addresses: ValuesById, records: ValuesById): void {
    for (const id of [...this.values.keys(), ...this.#idsWithoutRecord]) {
      if (addresses.has(id) && !records.has(id)) continue
      this.values.delete(id)
      this.#idsWithoutRecord.delete(id)
    }
  }

  async #read(ids: readonly string[], signal: AbortSignal): Promise<void> {
    try {
      const timeoutSignal = AbortSignal.any([signal, AbortSignal.timeout(READ_TIMEOUT_MS)])
      const read = await readValues(this.#client, this.#directory, { signal: timeoutSignal, quorum: true })
      for (const id of ids) {
        const record = read.values.get(id)
        if (record === undefined) this.#idsWithoutRecord.add(id)
        else this.values.set(id, record)
      }
    } catch {
      // The watch on the records directory reports the same failure.
    }
  }
}
