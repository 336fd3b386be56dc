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
import type { Log } from '../platform/logger.ts'
import type {
  Checkpoint,
  Disk,
  LogMetadata,
  LogWrite,
  PinnedHistory,
  Staging,
  StoredMemberState,
} from '../replica/disk.ts'
import { StoreError } from '../store/errors.ts'
import type { Event } from '../store/events/event.ts'
import type { StoreOptions } from '../store/options.ts'
import type { HistoryReader, LostEvents } from '../store/ports.ts'
import { Section, type StateRow } from '../store/saving/rows.ts'
import { Generation, type GenerationParts } from './checkpoint/generation.ts'
import { folderOf, generationsIn } from './checkpoint/head.ts'
import type { ReadOptions } from './checkpoint/read.ts'
import { isDamage } from './errors.ts'
import type { Pace } from './files.ts'
import { removeGarbage } from './garbage.ts'
import type { StoredBlock } from './history/block.ts'
import { HistoryFiles } from './history/history-files.ts'
import { writeBlocks, writeRows } from './history/history-writer.ts'
import { Referrals } from './history/referrals.ts'
import { thin } from './history/thinning.ts'
import { readSavedState } from './saved-state.ts'
import { type AskForRoom, SpareRoom } from './spare-room.ts'
import { type Findings, verifyCheckpoint, verifyHistory } from './verify.ts'
import { type LogParts, WriteAheadLog } from './wal/log.ts'
import type { RecoveredLog } from './wal/recover.ts'

const HARMLESS = 'a file is damaged, but nothing is lost: its content is being rewritten'

export interface StorageParts extends LogParts, GenerationParts {
  readonly log: Pick<Log, 'warn'>
  /** Waits after a repair that failed, and says whether to try again. Default: no. */
  readonly mayRetry?: () => Promise<boolean>
}

export class Storage implements Disk, HistoryReader {
  readonly #parts: StorageParts
  readonly #log: WriteAheadLog
  readonly #history: HistoryFiles
  readonly #referrals: Referrals
  readonly #spare: SpareRoom
  /** Until `load`. */
  #recovered: RecoveredLog | undefined
  #current: Generation | undefined
  /** The one that counts, those that are being staged, and the last one until the log on the disk names the next. */
  readonly #generations = new Set<Generation>()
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
    this.#spare = new SpareRoom(parts.files.room)
    this.#log = new WriteAheadLog(parts, recovered)
    this.#history = new HistoryFiles(parts.files, parts.segmentBytes)
    this.#referrals = new Referrals((index) => this.#log.placeOf(index), parts.segmentBytes)
  }

  get metadata(): LogMetadata {
    return this.#log.facts
  }

  /** `load` has found damage that cost nothing. The files should be written anew all the same (`Driver.repair`). */
  get needsRepair(): boolean {
    return this.#needsRepair
  }

  /** A snapshot or a repair waits for room on the disk. */
  get lacksRoom(): boolean {
    return this.#spare.isTooSmall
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
  async load(options: StoreOptions = {}, progress?: ReadOptions['progress']): Promise<StoredMemberState | undefined> {
    const { files, log } = this.#parts
    const recovered = this.#recovered
    assert(recovered !== undefined, 'a storage is loaded once')
    this.#recovered = undefined
    const saved = await readSavedState({ files, history: this.#history }, recovered, options, progress)
    await this.#log.resume()
    this.#lastGeneration = Math.max(0, ...generationsIn(await files.list('')))
    if (saved !== undefined) {
      this.#current = new Generation(this.#parts, saved.generation, saved.blocks, saved.head)
      this.#current.isBroken = saved.flaw !== undefined
      this.#generations.add(this.#current)
      const damage = saved.flaw ?? recovered.hole
      this.#needsRepair = damage !== undefined
      if (damage !== undefined) log.warn(files.damaged(damage).damage ?? {}, HARMLESS)
      if (recovered.hole !== undefined) void this.#log.write({ metadata: { logStart: saved.raft.logStart } }, false)
      this.#inBackground(() => files.trimTable(folderOf(saved.generation)))
    }
    this.#clean()
    // The first write may need the room.
    await this.#jobs
    return saved && { raft: saved.raft, store: saved.store }
  }

  write(write: LogWrite, sync: boolean): Promise<void> {
    const writing = this.#log.write(write, sync)
    const { generation, logStart } = write.metadata
    if (generation === undefined) return logStart === undefined ? writing : writing.then(() => this.#cleanLog())
    const retired = this.#current
    this.#current = this.#generationOf(generation as number)
    assert(sync && this.#current !== undefined, 'a synced write switches to a generation that was staged')
    return writing.then(() => this.#drop(retired))
  }

  checkpoint(checkpoint: Checkpoint): Promise<boolean> {
    const generation = this.#current
    assert(generation !== undefined, 'a checkpoint goes on from a saved state')
    return this.#inTurn(async () => {
      await this.#spare.waitIfShort()
      // A snapshot has taken its place.
      if (generation !== this.#current) return true
      if (checkpoint.isFull) return this.#rewrite(generation, checkpoint)
      this.#referrals.choose(checkpoint.blocks, checkpoint.marks.clearedTo)
      await this.#addBlocks(generation, checkpoint, this.#referrals)
      await this.#unlessDamaged(generation, async () => {
        if (await this.#open(generation)) await this.#save(generation, checkpoint)
      })
      this.#clean()
      return !generation.isBroken
    })
  }

  stage(keepsHistory: boolean): Staging {
    const generation = this.#begin(keepsHistory ? (this.#current?.blocks ?? []) : [])
    const ask = this.#spare.beginCopy()
    // The state that arrives may have been purged, so it shares no file with the old one.
    this.#inBackground(() => this.#history.close())
    const step = <T>(job: () => Promise<T>): Promise<T> =>
      this.#inTurn(job).catch((error: unknown) => {
        this.#drop(generation)
        throw error
      })
    return {
      add: (rows) => step(() => this.#addRows(generation, rows, ask)),
      finish: (checkpoint) => step(() => this.#finish(generation, checkpoint, ask)),
      discard: () => this.#drop(generation),
    }
  }

  read(fromIndex: number): Promise<readonly Event[] | LostEvents> {
    const held = this.pinHistory()
    return held.read(fromIndex).finally(held.release)
  }

  pinHistory(): PinnedHistory & { readonly blocks: readonly StoredBlock[] } {
    const generation = this.#current
    const hold = { blocks: generation?.blocks ?? [] }
    this.#holds.add(hold)
    const read = async (fromIndex: number): Promise<readonly Event[] | LostEvents> => {
      const found = await this.#history.readFrom(hold.blocks, fromIndex)
      return 'lostTo' in found ? this.#lost(generation, found.lostTo) : found
    }
    const readBefore = (before: number): Promise<readonly Event[]> => this.#history.readBefore(hold.blocks, before)
    const release = (): void => {
      if (!this.#holds.delete(hold) || hold.blocks === this.#current?.blocks) return
      // The files may have purged values, and a quiet cluster has no next checkpoint to delete them.
      if (![...this.#holds].some(({ blocks }) => blocks === hold.blocks)) this.#clean()
    }
    return { ...hold, read, readBefore, release }
  }

  rotateLog(): void {
    this.#log.renew()
  }

  /** Whether the files of the log and the folder of the checkpoint are still there. Reads none of them. */
  async isInPlace(): Promise<boolean> {
    const number = this.#current?.number
    const isListed = number === undefined || (await this.#parts.files.list('')).includes(folderOf(number))
    return (isListed || number !== this.#current?.number) && this.#log.isInPlace()
  }

  /** Reads everything again. @throws what `pace` throws; StoreError if files cannot be read for a reason that is no damage. */
  async verify(pace: Pace): Promise<Findings> {
    const { files } = this.#parts
    const inLog = await this.#log.verify(pace)
    const generation = this.#current
    const spare = this.#spare
    // LevelDB keeps the tables that are being read, beside those that replace them.
    const read = (one: Generation) =>
      spare.use(() => verifyCheckpoint(files, one, (bytes) => pace(bytes, spare.isWanted)))
    const inCheckpoint = inLog === undefined && generation ? await read(generation) : undefined
    const holder = this.#current
    const held = this.pinHistory()
    const lostTo = await verifyHistory(this.#history, held.blocks, pace).finally(held.release)
    if (lostTo > 0) this.#lost(holder, lostTo)
    if (inLog !== undefined) return { damage: files.damaged(inLog).damage, lostTo }
    return { damage: generation === this.#current ? inCheckpoint : undefined, lostTo }
  }

  /**
   * Gives back the room of deleted and overwritten keys. Checkpoints go on meanwhile.
   *
   * @param neededBytes what LevelDB may write before it deletes anything.
   * @returns false if there is no room for that now.
   */
  async compact(neededBytes = 0): Promise<boolean> {
    if (this.#isClosing || !(await this.#spare.has(neededBytes))) return false
    // An open table does not wait for the jobs: the checkpoints among them would use up the room that was just found.
    if (this.#current?.table === undefined || this.#generations.size > 1) {
      await this.#inTurn(async () => {
        const generation = this.#current
        if (generation !== undefined && !this.#isClosing)
          await this.#unlessDamaged(generation, () => this.#open(generation))
      })
      await this.#jobs
    }
    const compacting = this.#spare.use(async () => {
      if (this.#generations.size > 1) return false
      await this.#current?.table?.compact()
      return true
    })
    // The queued jobs delete files. The caller measures the room next, so it waits for them too.
    const [isCompacted] = await Promise.all([compacting, this.#jobs])
    return isCompacted
  }

  /** Writes what waits, then closes. No call may follow. */
  async close(): Promise<void> {
    this.#isClosing = true
    try {
      await this.#log.close()
    } finally {
      await this.#jobs
      await this.#history.close()
      for (const generation of this.#generations) await generation.close()
    }
  }

  #generationOf(number: number): Generation | undefined {
    return [...this.#generations].find((generation) => generation.number === number)
  }

  /** Makes its LevelDB ready to be written. False: a snapshot has taken its place meanwhile, or the log is closed. */
  async #open(generation: Generation): Promise<boolean> {
    const { table } = generation
    if (table !== undefined && (!table.isWorn || this.#spare.isInUse)) return true
    const number = ++this.#lastGeneration
    await generation.reopen(number, async () => {
      if (generation !== this.#current || this.#isClosing) return false
      await this.#log.write({ metadata: { generation: number } }, true)
      return true
    })
    this.#clean()
    return generation.number === number
  }

  async #unlessDamaged(generation: Generation, work: () => Promise<unknown>): Promise<void> {
    try {
      if (!generation.isBroken) await work()
    } catch (error) {
      if (!isDamage(error)) throw error
      this.#parts.log.warn({ err: error }, 'the checkpoint is damaged: it is being rewritten from memory')
      generation.isBroken = true
    }
  }

  #begin(blocks: readonly StoredBlock[]): Generation {
    const generation = new Generation(this.#parts, ++this.#lastGeneration, blocks)
    this.#generations.add(generation)
    return generation
  }

  async #addRows(generation: Generation, rows: readonly StateRow[], ask: AskForRoom): Promise<void> {
    await ask(rows.reduce((bytes, [key, value]) => bytes + key.length + value.length, 0))
    const nodes = rows.filter(([key]) => key[0] === Section.nodes)
    const events = rows.filter(([key]) => key[0] === Section.events).map(([, value]) => value)
    generation.blocks = [...generation.blocks, ...(await writeRows(this.#history, events))]
    if (nodes.length > 0) await generation.addRows(nodes)
  }

  async #addBlocks(generation: Generation, checkpoint: Checkpoint, referrals?: Referrals): Promise<void> {
    const { pause } = this.#parts
    // New blocks must not keep a file that has what was purged.
    if (checkpoint.purges.length > 0) await this.#history.close()
    const stored = await writeBlocks(this.#history, checkpoint.blocks, referrals, pause)
    for (const { length } of stored) this.#savedBytes += length
    const parts = { history: this.#history, pause, lostTo: generation.lostTo }
    generation.blocks = await thin(parts, [...generation.blocks, ...stored], checkpoint)
  }

  async #save(generation: Generation, checkpoint: Checkpoint, ask?: AskForRoom): Promise<void> {
    const before = generation.writtenBytes
    await generation.write(checkpoint, ask)
    if (ask !== undefined) this.#spare.copied()
    this.#savedBytes += generation.writtenBytes - before
  }

  async #finish(generation: Generation, checkpoint: Checkpoint, ask: AskForRoom): Promise<number> {
    await this.#addBlocks(generation, checkpoint)
    await this.#save(generation, checkpoint, ask)
    return generation.number
  }

  /** Into a LevelDB of its own: nothing that a damaged one does can be trusted. */
  async #rewrite(old: Generation, checkpoint: Checkpoint): Promise<boolean> {
    await this.#history.close()
    await this.#addBlocks(old, checkpoint)
    const fresh = this.#begin(old.blocks)
    fresh.lostTo = old.lostTo
    try {
      await this.#save(fresh, checkpoint, this.#spare.beginCopy())
    } catch (error) {
      // It lacks the changes of this cut.
      old.isBroken = true
      this.#drop(fresh)
      // Memory may have the only intact copy, so the process must not end for this.
      if (!(error instanceof StoreError && (await this.#parts.mayRetry?.()))) throw error
      this.#parts.log.warn(
        { reason: error.message },
        'cannot rewrite the data yet: save a snapshot before you stop this member',
      )
      return false
    }
    if (old === this.#current) await this.write({ metadata: { generation: fresh.number } }, true)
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
      this.#generations.delete(generation)
      this.#referrals.forget()
      await generation.close()
    })
    this.#clean()
  }

  #cleanLog(): void {
    if (this.#log.firstSegment !== this.#cleanedTo) this.#clean()
  }

  #clean(): void {
    this.#inBackground(async () => {
      // Whatever has taken the place of our files is not ours to delete.
      if (!(await this.#log.isInPlace(1))) return
      const { firstSegment } = this.#log
      this.#cleanedTo = firstSegment
      const saved = [...this.#generations].flatMap(({ savedBlocks }) => savedBlocks)
      const blocks = [...this.#generations, ...this.#holds].flatMap((user) => user.blocks).concat(saved)
      // After a failed write, the disk may name the generation before it or the one in it.
      const hasGeneration = (one: number): boolean =>
        one === this.metadata.generation || this.#generationOf(one) !== undefined
      return removeGarbage(this.#parts.files, this.#history, { firstSegment, blocks, hasGeneration })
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
