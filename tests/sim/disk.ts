/**
 * The disk of one simulated member: writes take time, a crash loses what was not synced, and some disks are worse than that.
 *
 * Owns: which batches are under way, when they land, what a crash does to them; a disk that hangs, refuses, or changes a bit. The rows themselves are in the fake disk
 * that passes the contract suite. As in `disk/database.ts`, rows that need no sync wait for the next batch that does, and
 * views show synced rows only: the least that the contract allows.
 */
import { seal, unseal } from '../../src/disk/row-checksum.ts'
import { StoreError } from '../../src/store/errors.ts'
import type { Disk, DiskEntry, DiskView } from '../../src/store/ports.ts'
import { type Row, Section } from '../../src/store/rows.ts'
import { FakeDisk } from '../support/fake-disk.ts'
import type { Prng } from './prng.ts'
import type { SimProcess } from './process.ts'
import type { Timeline } from './timeline.ts'

/** Older events are not: whoever looks for them finds damage later. */
const READ_AT_START = [Section.raft, Section.generation, Section.marks, Section.nodes]

interface Batch {
  readonly rows: readonly Row[]
  readonly done: () => void
}

export interface SimDiskParts {
  readonly timeline: Pick<Timeline, 'nowMs' | 'in'>
  readonly random: Prng
  /** How long a synced write takes now, milliseconds. */
  readonly latencyMs: () => number
  /** Told of rows when they are on the platter. */
  readonly landed?: (rows: readonly Row[]) => void
}

export class SimDisk {
  readonly #parts: SimDiskParts
  readonly #rows = new FakeDisk()
  /** Unsynced batches, oldest first. */
  #waiting: (readonly Row[])[] = []
  #underWay: Batch[] = []
  #life = 0
  #freeAtMs = 0
  #hangs = false
  /** Writes that would have landed if the disk did not hang. */
  #heldCount = 0
  #refuses = false
  #hasRefused = false
  /** A row that is not what was written. */
  #damaged: DiskEntry | undefined

  constructor(parts: SimDiskParts) {
    this.#parts = parts
  }

  /** Writes a batch; `done` is called at once when it need not be synced, else when it is on the platter. */
  write(rows: readonly Row[], sync: boolean, done: () => void): void {
    if (rows.length > 0) this.#waiting.push(rows.map(copyOf))
    if (!sync) {
      done()
      return
    }
    const batch: Batch = { rows: this.#waiting.flat(), done }
    this.#waiting = []
    this.#underWay.push(batch)
    const { timeline, latencyMs } = this.#parts
    this.#freeAtMs = Math.max(this.#freeAtMs, timeline.nowMs) + latencyMs()
    const life = this.#life
    timeline.in(this.#freeAtMs - timeline.nowMs, () => {
      if (life === this.#life) this.#land()
    })
  }

  /** From now on no write comes back, until `recover`. */
  hang(): void {
    this.#hangs = true
  }

  /** From now on every write fails, until `recover`. */
  refuse(): void {
    this.#refuses = true
    this.#hasRefused = true
  }

  /** Whether the process that runs was refused something, or would be: it may hear of it late. */
  get hasRefused(): boolean {
    return this.#hasRefused
  }

  /** It works again; what hung lands now. */
  recover(): void {
    this.#hangs = false
    this.#refuses = false
    for (; this.#heldCount > 0; this.#heldCount--) this.#land()
  }

  /** Changes one bit of a row that every start reads. */
  damage(): void {
    const rows = READ_AT_START.flatMap((section) => {
      return this.#rows.entriesSync(Buffer.from([section]), Buffer.from([section + 1]))
    })
    const [key, value] = this.#parts.random.pick(rows)
    const sealed = seal(key, value)
    const place = this.#parts.random.below(sealed.length)
    sealed[place] = (sealed[place] ?? 0) ^ (1 << this.#parts.random.below(8))
    this.#damaged = [key, sealed]
  }

  get isDamaged(): boolean {
    return this.#damaged !== undefined
  }

  /** The row belonged to a state that nobody refers to any more, and is cleared away. */
  clearDamage(): void {
    this.#damaged = undefined
  }

  /** The rows are on the platter at once. */
  writeNow(rows: readonly Row[]): void {
    this.#rows.writeSync(rows, true)
    this.#parts.landed?.(rows)
  }

  /**
   * The process ends. Of what was not synced some batches may have landed: always those before others, never a part of one.
   *
   * @returns how many batches of how many survived.
   */
  crash(): { readonly survived: number; readonly of: number } {
    const batches = [...this.#underWay.map((batch) => batch.rows), ...this.#waiting]
    const { random } = this.#parts
    const survived = random.chance(0.5) ? 0 : random.below(batches.length + 1)
    for (const rows of batches.slice(0, survived)) this.writeNow(rows)
    this.#underWay = []
    this.#waiting = []
    this.#life++
    this.#freeAtMs = 0
    this.#heldCount = 0
    this.#hasRefused = this.#refuses
    return { survived, of: batches.length }
  }

  /** The disk as `process` sees it: what comes back does so when that runs, and never after its end. */
  port(process: Pick<SimProcess, 'run' | 'isOver'>): Disk {
    const never = new Promise<never>(() => {})
    const write = (rows: readonly Row[], sync: boolean): Promise<void> => {
      if (process.isOver) return never
      return new Promise((resolve, reject) => {
        if (this.#refuses)
          process.run(() => reject(new StoreError('MUSTER_DISK_FAILED', 'the disk of the simulator refuses')))
        else this.write(rows, sync, () => process.run(resolve))
      })
    }
    return {
      write,
      clearRange: (gte, lt) => write(process.isOver ? [] : this.#deletions(gte, lt), false),
      view: () => this.#view(),
      get: (key) => (process.isOver ? never : this.#rows.get(key)),
      close: () => write([], true),
    }
  }

  /** Reads as `disk/database.ts` does: a row that is not what was written is never handed out. */
  #view(): DiskView {
    const view = this.#rows.view()
    const damaged = this.#damaged
    if (damaged === undefined) return view
    const [key, sealed] = damaged
    return {
      entries: async (gte, lt, options) => {
        const entries = await view.entries(gte, lt, options)
        return entries.map((entry) => {
          if (!entry[0].equals(key)) return entry
          const value = unseal(key, sealed)
          if (value === undefined) throw new StoreError('MUSTER_DATA_DAMAGED', 'a row is not what was written')
          return [key, value]
        })
      },
      close: () => view.close(),
    }
  }

  #land(): void {
    if (this.#hangs) {
      this.#heldCount++
      return
    }
    const batch = this.#underWay.shift()
    if (batch === undefined) return
    this.writeNow(batch.rows)
    batch.done()
  }

  /** Deletions for every row of the range, landed or not: in the order of the calls, as a later write of them would be. */
  #deletions(gte: Buffer, lt: Buffer): Row[] {
    const keys = new Map<string, Buffer>()
    for (const [key] of this.#rows.entriesSync(gte, lt)) keys.set(key.toString('latin1'), key)
    for (const rows of [...this.#underWay.map((batch) => batch.rows), ...this.#waiting]) {
      for (const { key } of rows) {
        if (key.compare(gte) >= 0 && key.compare(lt) < 0) keys.set(key.toString('latin1'), key)
      }
    }
    return Array.from(keys.values(), (key) => ({ type: 'del', key }))
  }
}

/** Whoever handed a row over may use its buffer again. */
function copyOf(row: Row): Row {
  return row.type === 'put' ? { ...row, value: Buffer.from(row.value) } : row
}
