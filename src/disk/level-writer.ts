/**
 * Rows on their way into LevelDB: many batches of the database become one of its own.
 *
 * Owns: their order, the row with the count, and that each is synced before the next begins. LevelDB's binding writes on a pool of threads,
 * where two batches could overtake each other. Leaves to others: when rows have to go, and so how many wait (`database.ts`).
 *
 * Rows gather in the binding's memory. As buffers they would outlive V8's young generation, which made full collections twice as frequent.
 */
import { type Row, Section } from '../store/rows.ts'
import { diskFailed } from './errors.ts'
import type { LevelBatch, LevelDb } from './level-types.ts'
import { seal, unseal } from './row-checksum.ts'

/** Where the count of writes stands, which goes with each batch. */
export const COUNT_KEY: Buffer = Buffer.from([Section.format, 0x63])

const SYNCED = { sync: true }
/** Batches that are kept for the next use, because only a full garbage collection frees their memory. One gathers, and two may be under way. */
const SPARE_BATCHES_MAX = 3

export class LevelWriter {
  readonly #directory: string
  readonly #db: LevelDb
  /** With the count of the last rows in it. Undefined: nothing waits. */
  #gathered: { readonly batch: LevelBatch; count: number } | undefined
  readonly #spare: LevelBatch[] = []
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

  /** Keeps the sealed rows of the write with that count until `store` is called. */
  gather(rows: readonly Row[], count: number): void {
    this.#gathered ??= { batch: this.#spare.pop() ?? this.#db._chainedBatch(), count }
    this.#gathered.count = count
    add(this.#gathered.batch, rows)
  }

  /** Settles when LevelDB has synced all that it was given. Whoever waits for it at once goes on before any later rows are written. */
  store(): Promise<void> {
    if (this.#gathered === undefined) return this.#stored
    const { batch, count } = this.#gathered
    this.#gathered = undefined
    add(batch, [countRow(count)])
    return this.#inTurn(async () => {
      await batch._write(SYNCED)
      batch._clear()
      if (this.#spare.length < SPARE_BATCHES_MAX) this.#spare.push(batch)
      else await batch.close()
    })
  }

  /** As `gather` and `store`, for rows of any size: their memory is freed at once. */
  write(rows: readonly Row[], count: number): Promise<void> {
    void this.store()
    return this.#inTurn(() => this.#db._batch([...rows, countRow(count)], SYNCED))
  }

  #inTurn(write: () => Promise<void>): Promise<void> {
    this.#stored = this.#stored.then(async () => {
      try {
        // The inner methods leave this check to their caller, and would crash the process.
        if (this.#db.status !== 'open') throw new Error('the database is not open')
        await write()
      } catch (error) {
        throw diskFailed(this.#directory, 'write to', error)
      }
    })
    // Often nobody waits. The next write reports the failure then.
    this.#stored.catch((error: Error) => {
      this.#failure = error
    })
    return this.#stored
  }
}

function add(batch: LevelBatch, rows: readonly Row[]): void {
  for (const row of rows) {
    if (row.type === 'put') batch._put(row.key, row.value)
    else batch._del(row.key)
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
