/**
 * Imports a state that arrives as rows, from a snapshot, a backup, an older format or etcd. Each row goes into a new state machine and, in
 * bounded batches, to the disk.
 */
import type { StoreOptions } from '../options.ts'
import type { RowSink } from '../ports.ts'
import type { StateMachine } from '../state-machine.ts'
import { Rebuilder } from './rebuild.ts'
import { Section, type StateRow } from './rows.ts'

const BATCH_ROWS_MAX = 1000
const BATCH_BYTES_MAX = 1024 * 1024

export class RowImporter {
  readonly #sink: RowSink
  readonly #rebuilder: Rebuilder
  #rows: StateRow[] = []
  #rowBytes = 0

  constructor(sink: RowSink, options: StoreOptions) {
    this.#sink = sink
    this.#rebuilder = new Rebuilder(options)
  }

  /** The memory used by the nodes imported so far. */
  get bytes(): number {
    return this.#rebuilder.bytes
  }

  /** Takes a row, in the order that `Rebuilder` needs. @returns whether `flush` is due. */
  add(key: Buffer, value: Buffer): boolean {
    if (this.#rebuilder.add(key, value) && key[0] !== Section.stateMeta) {
      this.#rows.push([key, value])
      this.#rowBytes += key.length + value.length
    }
    return this.#rows.length >= BATCH_ROWS_MAX || this.#rowBytes >= BATCH_BYTES_MAX
  }

  async flush(): Promise<void> {
    const rows = this.#rows
    this.#rows = []
    this.#rowBytes = 0
    if (rows.length > 0) await this.#sink.add(rows)
  }

  /** When this resolves, the sink has every row except the metadata row, which is saved with the state's first checkpoint. */
  async finish(): Promise<StateMachine> {
    await this.flush()
    return this.#rebuilder.finish()
  }
}
