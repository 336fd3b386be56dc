/**
 * The disk of one simulated member. Syncs take time, and a crash tears the writes in progress.
 *
 * Decides when a sync completes. The disk can also hang, reject writes or corrupt data. The real storage (`disk/storage.ts`) runs on it,
 * over in-memory files that provide only the minimum guarantees of their interface.
 */
import { basename } from 'node:path'
import type { Storage } from '../../src/disk/storage.ts'
import { readSegment, segmentsIn } from '../../src/disk/wal/record.ts'
import { StoreError } from '../../src/store/errors.ts'
import { MemoryFiles } from '../support/memory-files.ts'
import { Platter } from './platter.ts'
import type { Prng } from './prng.ts'
import type { SimProcess } from './process.ts'
import type { Timeline } from './timeline.ts'

/** A few records each, so that every run begins and deletes many. */
const SEGMENT_BYTES = [1024, 4096, 16 * 1024]

export interface SimDiskParts {
  readonly timeline: Pick<Timeline, 'in'>
  readonly random: Prng
  /** How long a sync takes now, milliseconds. */
  readonly latencyMs: () => number
}

export class SimDisk {
  readonly files = new MemoryFiles()
  readonly platter = new Platter()
  /** It holds something that is not what was written, and no scrub has found it whole since. */
  isDamaged = false
  readonly #parts: SimDiskParts
  #life = 0
  #hangs = false
  /** Syncs that would have ended if the disk did not hang. */
  #held: (() => void)[] = []
  #refuses = false
  #hasRefused = false
  #wasDamaged = false

  constructor(parts: SimDiskParts) {
    this.#parts = parts
  }

  /** From now on no sync ends, until `recover`. */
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

  /** At any time. Past events may be lost for good then. */
  get wasDamaged(): boolean {
    return this.#wasDamaged
  }

  /** It works again; what hung lands now. */
  recover(): void {
    this.#hangs = false
    this.#refuses = false
    for (const land of this.#held.splice(0)) land()
  }

  /** Changes a bit, zeroes a sector or takes a file away; or changes or takes away a row of the checkpoint. */
  damage(): void {
    const { random } = this.#parts
    const { files, tables } = this.files
    this.isDamaged = true
    this.#wasDamaged = true
    // Damage to a last record that the mark does not count cannot be told from a torn write. A power cut before or after would make one.
    this.files.mark = this.#lastSequence()
    this.files.syncMark()
    const holder = (random.chance(0.4) && tables.get(`keys-${this.platter.facts.generation}`)) || files
    const [name, before] = random.pick([...holder])
    const bytes = Buffer.from(before)
    const at = random.below(Math.max(1, bytes.length))
    if (random.chance(0.5)) bytes[at] = (bytes[at] ?? 0) ^ (1 << random.below(8))
    else bytes.subarray(at - (at % 512), at - (at % 512) + 512).fill(0)
    if (random.chance(0.3)) holder.delete(name)
    else holder.set(name, bytes)
  }

  /** Of the newest intact record on the platter. */
  #lastSequence(): number {
    const sequences = [...this.files.files].flatMap(([path, bytes]) =>
      segmentsIn([basename(path)]).map(({ salt }) => readSegment(bytes, salt).records.at(-1)?.sequence ?? 0),
    )
    return Math.max(0, ...sequences)
  }

  /** The power fails. @returns how many writes were under way. */
  crash(): number {
    this.#life++
    this.#held = []
    this.#hasRefused = this.#refuses
    return this.files.powerCut(this.#parts.random)
  }

  /** A storage whose calls take no time, for what is done while the world stands still. */
  offline(): Promise<Storage> {
    return this.files.open({ appended: this.platter.appended })
  }

  /** The storage of `process`: what comes back does so when that runs, and never after its end. */
  open(process: SimProcess): Promise<Storage> {
    const { timeline, latencyMs, random } = this.#parts
    const sync = (land: () => void): Promise<void> =>
      new Promise((resolve, reject) => {
        const life = this.#life
        const end = (): void => {
          if (life !== this.#life) return
          if (this.#hangs) this.#held.push(end)
          else {
            land()
            process.run(resolve)
          }
        }
        if (!this.#refuses) timeline.in(latencyMs(), end)
        else process.run(() => reject(new StoreError('MUSTER_DISK_FAILED', 'the disk of the simulator refuses')))
      })
    return this.files.open({
      ...{ sync, appended: this.platter.appended, segmentBytes: random.pick(SEGMENT_BYTES) },
      isOver: () => process.isOver,
      pause: () => new Promise((resolve) => process.nextPass(resolve)),
    })
  }
}
