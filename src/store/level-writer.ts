/**
 * Rows on their way into LevelDB: many batches of the database become one of its own.
 *
 * Owns: their order, the row with the count, and that each is synced before the next begins. LevelDB's binding writes on a pool of threads,
 * where two batches could overtake each other. Leaves to others: when rows have to go, and so how many wait (`database.ts`).
 */
import type { LevelDb } from './data-directory.ts'
import { diskFailed } from './disk-errors.ts'
import { type Row, Section } from './rows.ts'
import { seal, unseal } from './seal.ts'

/** Where the count of writes stands, which goes with each batch. */
export const COUNT_KEY: Buffer = Buffer.from([Section.format, 0x63])

const SYNCED = { sync: true }

export class LevelWriter {
  readonly #directory: string
  readonly #db: LevelDb
  #rows: Row[] = []
  /** Of the last batch among these rows. Undefined: no batch waits. */
  #count: number | undefined
  /** Rejects for good once a batch has failed, so that nothing is kept beyond a gap. */
  #stored: Promise<void> = Promise.resolve()
  #failure: Error | undefined

  constructor(directory: string, db: LevelDb) {
    this.#directory = directory
    this.#db = db
  }

  /** Why LevelDB takes nothing more, if that is so. */
  get failure(): Error | undefined {
    return this.#failure
  }

  /** Keeps sealed rows, which end with the batch of that count, until `store` is called. */
  add(rows: readonly Row[], count: number): void {
    for (const row of rows) this.#rows.push(row)
    this.#count = count
  }

  /** Settles when LevelDB has synced all that was added. Whoever waits for it at once goes on before any later rows are written. */
  store(): Promise<void> {
    if (this.#count === undefined) return this.#stored
    const rows = this.#rows
    rows.push(countRow(this.#count))
    this.#rows = []
    this.#count = undefined
    this.#stored = this.#stored.then(() => this.#write(rows))
    // Often nobody waits. The next write reports the failure then.
    this.#stored.catch((error: Error) => {
      this.#failure = error
    })
    return this.#stored
  }

  async #write(rows: readonly Row[]): Promise<void> {
    try {
      // `_batch` leaves this check to its caller, and would crash the process.
      if (this.#db.status !== 'open') throw new Error('the database is not open')
      await this.#db._batch(rows, SYNCED)
    } catch (error) {
      throw diskFailed(this.#directory, 'write to', error)
    }
  }
}

/** What a stored row under `COUNT_KEY` says; undefined if it has changed. */
export function countIn(sealed: Buffer): number | undefined {
  return unseal(COUNT_KEY, sealed)?.readDoubleBE()
}

function countRow(count: number): Row {
  const value = Buffer.allocUnsafe(8)
  value.writeDoubleBE(count)
  return { type: 'put', key: COUNT_KEY, value: seal(COUNT_KEY, value) }
}
