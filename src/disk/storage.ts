/**
 * A member's data: the log, the checkpoint that it names, and the history that this names.
 *
 * Owns: the order in which they are written, and that a file goes only when nothing on the disk or in memory refers to it. It reaches the
 * system through `files.ts`, so the simulator runs it as it is. Leaves to others: each part (`wal/`, `checkpoint/`, `history/`), the
 * directory around them (`database.ts`).
 *
 * Writes to the log go at once. Everything else is done in the background, one job after the other.
 */
import assert from 'node:assert'
import type { Checkpoint, Disk, Facts, HeldHistory, LogWrite, MemberState, Staging } from '../replica/disk.ts'
import type { Log } from '../replica/ports.ts'
import type { Event } from '../store/events/event.ts'
import type { StoreOptions } from '../store/options.ts'
import type { HistoryReader, LostEvents } from '../store/ports.ts'
import { Section, type StateRow } from '../store/saving/rows.ts'
import { Generation, type GenerationParts } from './checkpoint/generation.ts'
import { folderOf, generationsIn } from './checkpoint/head.ts'
import type { ReadOptions } from './checkpoint/read.ts'
import { isDamage } from './errors.ts'
import type { Pace } from './files.ts'
import { firstOf, lastOf, type StoredBlock } from './history/block.ts'
import { HistoryFiles } from './history/history-files.ts'
import { writeBlocks, writeRows } from './history/history-writer.ts'
import { Referrals } from './history/referrals.ts'
import { thin } from './history/thinning.ts'
import { readSavedState } from './saved-state.ts'
import { type Findings, verifyCheckpoint, verifyHistory } from './verify.ts'
import { type LogParts, WriteAheadLog } from './wal/log.ts'
import { segmentPath, segmentsIn, WAL_FOLDER } from './wal/record.ts'
import type { RecoveredLog } from './wal/recover.ts'

const HARMLESS = 'a file is damaged, but nothing is lost: its content is being rewritten'

export interface StorageParts extends LogParts, GenerationParts {
  readonly log: Pick<Log, 'warn'>
}

export class Storage implements Disk, HistoryReader {
  readonly #parts: StorageParts
  readonly #log: WriteAheadLog
  readonly #history: HistoryFiles
  readonly #referrals: Referrals
  /** Until `load`. */
  #recovered: RecoveredLog | undefined
  #current: Generation | undefined
  /** The one that counts, those that are being staged, and the last one until the log on the disk names the next. */
  readonly #generations = new Map<number, Generation>()
  #lastGeneration = 0
  readonly #holds = new Set<{ readonly blocks: readonly StoredBlock[] }>()
  /** Never rejects. */
  #jobs: Promise<unknown> = Promise.resolve()
  #cleanedTo = 0
  #savedBytes = 0
  #needsRepair = false
  #isClosing = false

  /** @param recovered what `recoverLog` has read from the same files. Nothing is written before `load`. */
  constructor(parts: StorageParts, recovered: RecoveredLog) {
    this.#parts = parts
    this.#recovered = recovered
    this.#log = new WriteAheadLog(parts, recovered)
    this.#history = new HistoryFiles(parts.files, parts.segmentBytes)
    this.#referrals = new Referrals((index) => this.#log.placeOf(index), parts.segmentBytes)
  }

  get facts(): Facts {
    return this.#log.facts
  }

  /** `load` has found damage that cost nothing. The files should be written anew all the same (`Driver.repair`). */
  get needsRepair(): boolean {
    return this.#needsRepair
  }

  /** About how many bytes went to the disk since it was opened. */
  get writtenBytes(): number {
    return this.#log.writtenBytes + this.#savedBytes
  }

  /**
   * Reads the state, and makes the files ready to be written. To be called once, first.
   *
   * @returns undefined if there is no state yet.
   * @throws StoreError. After MUSTER_DATA_DAMAGED nothing was changed.
   */
  async load(options: StoreOptions = {}, progress?: ReadOptions['progress']): Promise<MemberState | undefined> {
    const { files, log } = this.#parts
    const recovered = this.#recovered
    assert(recovered !== undefined, 'a storage is loaded once')
    this.#recovered = undefined
    const saved = await readSavedState({ files, history: this.#history }, recovered, options, progress)
    await this.#log.resume()
    this.#lastGeneration = Math.max(0, ...generationsIn(await files.list('')))
    if (saved !== undefined) {
      this.#current = new Generation(this.#parts, saved.generation, saved.blocks, saved.head.marks.appliedIndex)
      this.#current.isBroken = saved.flaw !== undefined
      this.#generations.set(saved.generation, this.#current)
      const damage = saved.flaw ?? recovered.hole
      this.#needsRepair = damage !== undefined
      if (damage !== undefined) log.warn(files.damaged(damage).damage ?? {}, HARMLESS)
      if (recovered.hole !== undefined) void this.#log.write({ facts: { logStart: saved.raft.logStart } }, false)
    }
    this.#clean()
    return saved && { raft: saved.raft, store: saved.store }
  }

  write(write: LogWrite, sync: boolean): Promise<void> {
    const writing = this.#log.write(write, sync)
    const { generation, logStart } = write.facts
    if (generation === undefined) return logStart === undefined ? writing : writing.then(() => this.#cleanLog())
    const retired = this.#current
    this.#current = this.#generations.get(generation as number)
    assert(sync && this.#current !== undefined, 'a synced write switches to a generation that was staged')
    return writing.then(() => this.#drop(retired))
  }

  checkpoint(checkpoint: Checkpoint): Promise<boolean> {
    const generation = this.#current
    assert(generation !== undefined, 'a checkpoint goes on from a saved state')
    return this.#inTurn(async () => {
      // A snapshot has taken its place.
      if (generation !== this.#current) return true
      if (checkpoint.isWhole) return this.#rewrite(generation, checkpoint)
      this.#referrals.choose(checkpoint.blocks, checkpoint.marks.clearedTo)
      await this.#addBlocks(generation, checkpoint, this.#referrals)
      try {
        if (!generation.isBroken) await this.#save(generation, checkpoint)
      } catch (error) {
        if (!isDamage(error)) throw error
        this.#parts.log.warn({ err: error }, 'the checkpoint is damaged: it is being rewritten from memory')
        generation.isBroken = true
      }
      this.#clean()
      return !generation.isBroken
    })
  }

  stage(keepsHistory: boolean): Staging {
    const generation = this.#begin(keepsHistory ? (this.#current?.blocks ?? []) : [])
    return {
      add: (rows) => this.#inTurn(() => this.#addRows(generation, rows)),
      finish: (checkpoint) => this.#inTurn(() => this.#finish(generation, checkpoint)),
      discard: () => this.#drop(generation),
    }
  }

  read(fromIndex: number): Promise<readonly Event[] | LostEvents> {
    const held = this.holdHistory()
    return held.read(fromIndex).finally(held.release)
  }

  holdHistory(): HeldHistory & { readonly blocks: readonly StoredBlock[] } {
    const generation = this.#current
    const hold = { blocks: generation?.blocks ?? [] }
    this.#holds.add(hold)
    const read = async (fromIndex: number): Promise<readonly Event[] | LostEvents> => {
      const block = hold.blocks.find((one) => lastOf(one) >= fromIndex)
      if (block === undefined) return []
      const events = await this.#history.read(block)
      return events?.filter(({ index }) => index >= fromIndex) ?? this.#lost(generation, lastOf(block))
    }
    const readBefore = async (before: number): Promise<readonly Event[]> => {
      const block = hold.blocks.findLast((one) => firstOf(one) < before)
      const events = block && (await this.#history.read(block))
      return events?.filter(({ index }) => index < before) ?? []
    }
    return { ...hold, read, readBefore, release: () => void this.#holds.delete(hold) }
  }

  renewLog(): void {
    this.#log.renew()
  }

  /** Reads everything again. @throws what `pace` throws; StoreError if files cannot be read for a reason that is no damage. */
  async verify(pace: Pace): Promise<Findings> {
    const { files } = this.#parts
    const inLog = await this.#log.verify(pace)
    const generation = this.#current
    const inCheckpoint = inLog === undefined && generation ? await verifyCheckpoint(files, generation, pace) : undefined
    const holder = this.#current
    const held = this.holdHistory()
    const lostTo = await verifyHistory(this.#history, held.blocks, pace).finally(held.release)
    if (lostTo > 0) this.#lost(holder, lostTo)
    if (inLog !== undefined) return { damage: files.damaged(inLog).damage, lostTo }
    return { damage: generation === this.#current ? inCheckpoint : undefined, lostTo }
  }

  /** Gives back the room of deleted and overwritten keys. Checkpoints go on meanwhile. */
  async compact(): Promise<void> {
    await this.#jobs
    await this.#current?.table?.compact()
  }

  /** Writes what waits, then closes. No call may follow. */
  async close(): Promise<void> {
    try {
      await this.#log.close()
    } finally {
      this.#isClosing = true
      await this.#jobs
      await this.#history.close()
      for (const generation of this.#generations.values()) await generation.close()
    }
  }

  #begin(blocks: readonly StoredBlock[]): Generation {
    const generation = new Generation(this.#parts, ++this.#lastGeneration, blocks)
    this.#generations.set(generation.number, generation)
    return generation
  }

  async #addRows(generation: Generation, rows: readonly StateRow[]): Promise<void> {
    const nodes = rows.filter(([key]) => key[0] === Section.nodes)
    const events = rows.filter(([key]) => key[0] === Section.events).map(([, value]) => value)
    generation.blocks = [...generation.blocks, ...(await writeRows(this.#history, events))]
    if (nodes.length > 0) await generation.addRows(nodes)
  }

  async #addBlocks(generation: Generation, checkpoint: Checkpoint, referrals?: Referrals): Promise<void> {
    const { pause } = this.#parts
    const stored = await writeBlocks(this.#history, checkpoint.blocks, referrals, pause)
    for (const { length } of stored) this.#savedBytes += length
    const parts = { history: this.#history, pause, lostTo: generation.lostTo }
    generation.blocks = await thin(parts, [...generation.blocks, ...stored], checkpoint)
  }

  async #save(generation: Generation, checkpoint: Checkpoint): Promise<void> {
    const before = generation.writtenBytes
    await generation.write(checkpoint)
    this.#savedBytes += generation.writtenBytes - before
  }

  async #finish(generation: Generation, checkpoint: Checkpoint): Promise<number> {
    await this.#addBlocks(generation, checkpoint)
    await this.#save(generation, checkpoint)
    return generation.number
  }

  /** Into a LevelDB of its own: nothing that a damaged one does can be trusted. */
  async #rewrite(old: Generation, checkpoint: Checkpoint): Promise<boolean> {
    await this.#history.close()
    const fresh = this.#begin(old.blocks)
    fresh.lostTo = old.lostTo
    await this.#finish(fresh, checkpoint)
    if (old === this.#current) await this.write({ facts: { generation: fresh.number } }, true)
    else this.#drop(fresh)
    return true
  }

  #lost(generation: Generation | undefined, lostTo: number): LostEvents {
    if (generation !== undefined) generation.lostTo = Math.max(generation.lostTo, lostTo)
    this.#parts.log.warn(
      { index: lostTo },
      'past events up to this index are damaged, and are discarded: keys are not affected',
    )
    return { lostTo }
  }

  #drop(generation: Generation | undefined): void {
    if (generation === undefined || this.#isClosing) return
    this.#inBackground(async () => {
      this.#generations.delete(generation.number)
      this.#referrals.forget()
      await generation.close()
    })
    this.#clean()
  }

  #cleanLog(): void {
    if (this.#log.firstSegment !== this.#cleanedTo) this.#clean()
  }

  /** Deletes the files that nothing refers to. Whatever it leaves, or a power cut brings back, goes the next time. */
  #clean(): void {
    this.#inBackground(async () => {
      const { files } = this.#parts
      const firstSegment = this.#log.firstSegment
      this.#cleanedTo = firstSegment
      const blocks = [...this.#generations.values(), ...this.#holds].flatMap((user) => user.blocks)
      const referred = new Set(blocks.flatMap(({ segments }) => segments))
      for (const segment of segmentsIn(await files.list(WAL_FOLDER))) {
        if (segment.number < firstSegment && !referred.has(segment.number)) await files.remove(segmentPath(segment))
      }
      for (const number of generationsIn(await files.list(''))) {
        if (!this.#generations.has(number)) await files.remove(folderOf(number))
      }
      await this.#history.keepOnly(blocks)
    })
  }

  #inBackground(job: () => Promise<void>): void {
    if (this.#isClosing) return
    this.#inTurn(job).catch((error: unknown) => {
      this.#parts.log.warn({ err: error }, 'could not delete files that are no longer needed')
    })
  }

  #inTurn<T>(job: () => Promise<T>): Promise<T> {
    const done = this.#jobs.then(job)
    this.#jobs = done.catch(() => {})
    return done
  }
}
