/**
 * A member's persistent storage: the log, the checkpoint that the log names, and the history blocks that the checkpoint names.
 *
 * It orders their writes, and deletes a file only when nothing on disk or in memory refers to it. All I/O goes through `files.ts`, so the
 * simulator runs this code unchanged. The parts are in `wal/`, `checkpoint/` and `history/`.
 *
 * Log writes start immediately. Everything else runs in the background, one job at a time.
 */

import assert from 'node:assert'
import type { Log } from '../platform/logger.ts'
import type { Checkpoint, Disk, LogMetadata, LogWrite, StagedState, StoredMemberState } from '../replica/disk.ts'
import { StoreError } from '../store/errors.ts'
import type { Event } from '../store/events/event.ts'
import type { StoreOptions } from '../store/options.ts'
import type { HistoryReader, LostEvents } from '../store/ports.ts'
import { Section, type StateRow } from '../store/saving/rows.ts'
import { Generation, type GenerationParts } from './checkpoint/generation.ts'
import { generationFolder, generationsIn } from './checkpoint/header.ts'
import type { ReadCheckpointOptions } from './checkpoint/read.ts'
import { isDamage } from './errors.ts'
import type { Throttle } from './files.ts'
import { removeGarbage } from './garbage.ts'
import type { StoredBlock } from './history/block.ts'
import { HistoryFiles } from './history/history-files.ts'
import { HistoryPins, type PinnedBlocks } from './history/history-pins.ts'
import { writeBlocks, writeRows } from './history/history-writer.ts'
import { pruneHistory } from './history/thinning.ts'
import { ValueRefs } from './history/value-refs.ts'
import { readSavedState } from './saved-state.ts'
import { type RequireSpace, SpareSpace } from './spare-space.ts'
import { type StorageVerifyResult, verifyCheckpoint, verifyHistory } from './verify.ts'
import { type LogParts, WriteAheadLog } from './wal/log.ts'
import type { RecoveredLog } from './wal/recover.ts'

const REPAIRABLE_DAMAGE_MESSAGE = 'a file is damaged, but nothing is lost: its content is being rewritten'

export interface StorageParts extends LogParts, GenerationParts {
  readonly log: Pick<Log, 'warn'>
  /** Waits after a failed repair, and returns whether to retry. By default there is no retry. */
  readonly mayRetry?: () => Promise<boolean>
}

export class Storage implements Disk, HistoryReader {
  readonly #parts: StorageParts
  readonly #log: WriteAheadLog
  readonly #history: HistoryFiles
  readonly #valueRefs: ValueRefs
  readonly #spareSpace: SpareSpace
  /** Set until `load` is called. */
  #recovered: RecoveredLog | undefined
  #current: Generation | undefined
  /**
   * The current generation (numbered copy of the checkpoint), those being staged, and the previous one until the log on disk names its
   * successor.
   */
  readonly #generations = new Set<Generation>()
  #lastGeneration = 0
  readonly #historyPins: HistoryPins
  /** The tail of the background job queue. Never rejects. */
  #jobs: Promise<unknown> = Promise.resolve()
  #collectedToSegment = 0
  #savedBytes = 0
  #needsRepair = false
  #isClosing = false

  /** @param recovered The result of `recoverLog` for the same files. Nothing is written before `load`. */
  constructor(parts: StorageParts, recovered: RecoveredLog) {
    this.#parts = parts
    this.#recovered = recovered
    this.#spareSpace = new SpareSpace(parts.files.diskSpace)
    this.#log = new WriteAheadLog(parts, recovered)
    this.#history = new HistoryFiles(parts.files, parts.segmentBytes)
    this.#historyPins = new HistoryPins(this.#history, (blocks) => {
      // The files may contain purged values, and an idle cluster has no next checkpoint that would delete them.
      if (blocks !== this.#current?.blocks) this.#collectGarbage()
    })
    this.#valueRefs = new ValueRefs((index) => this.#log.locationOf(index), parts.segmentBytes)
  }

  get metadata(): LogMetadata {
    return this.#log.metadata
  }

  /** `load` found damage that lost no data. The files should still be rewritten (`Driver.repair`). */
  get needsRepair(): boolean {
    return this.#needsRepair
  }

  /** A snapshot or a repair is waiting for disk space. */
  get lacksSpace(): boolean {
    return this.#spareSpace.isFullWriteBlocked
  }

  /** The approximate number of bytes written since the storage was opened. */
  get writtenBytes(): number {
    return this.#log.writtenBytes + this.#savedBytes
  }

  /**
   * Reads the state and prepares the files for writing. Call it once, before any other method.
   *
   * @returns undefined if there is no state yet.
   * @throws StoreError. If it is MUSTER_DATA_DAMAGED, nothing was modified.
   */
  async load(
    options: StoreOptions = {},
    progress?: ReadCheckpointOptions['progress'],
  ): Promise<StoredMemberState | undefined> {
    const { files, log } = this.#parts
    const recovered = this.#recovered
    assert(recovered !== undefined, 'load() must be called only once')
    this.#recovered = undefined
    const saved = await readSavedState({ files, history: this.#history }, recovered, options, progress)
    await this.#log.resume()
    this.#lastGeneration = Math.max(0, ...generationsIn(await files.list('')))
    if (saved !== undefined) {
      this.#current = new Generation(this.#parts, saved.generation, saved.blocks, saved.header)
      this.#current.isBroken = saved.fileDamage !== undefined
      this.#generations.add(this.#current)
      const damage = saved.fileDamage ?? recovered.gap
      this.#needsRepair = damage !== undefined
      if (damage !== undefined) log.warn(files.damageError(damage).damage ?? {}, REPAIRABLE_DAMAGE_MESSAGE)
      if (recovered.gap !== undefined) void this.#log.write({ metadata: { logStart: saved.raft.logStart } }, false)
      this.#inBackground(() => files.removeObsoleteDbFiles(generationFolder(saved.generation)))
    }
    this.#collectGarbage()
    // The first write may need the space that garbage collection frees.
    await this.#jobs
    return saved && { raft: saved.raft, store: saved.store }
  }

  write(write: LogWrite, sync: boolean): Promise<void> {
    const writing = this.#log.write(write, sync)
    const { generation, logStart } = write.metadata
    if (generation === undefined)
      return logStart === undefined ? writing : writing.then(() => this.#collectLogGarbage())
    const retired = this.#current
    this.#current = this.#generationOf(generation as number)
    assert(sync && this.#current !== undefined, 'switching generations needs a synced write and a staged generation')
    return writing.then(() => this.#dropGeneration(retired))
  }

  checkpoint(checkpoint: Checkpoint): Promise<boolean> {
    const generation = this.#current
    assert(generation !== undefined, 'an incremental checkpoint needs an existing generation')
    return this.#enqueue(async () => {
      await this.#spareSpace.waitIfLowOnSpace()
      // A snapshot has replaced this generation.
      if (generation !== this.#current) return true
      if (checkpoint.isFull) return this.#rewrite(generation, checkpoint)
      this.#valueRefs.choose(checkpoint.blocks, checkpoint.stateMeta.clearedTo)
      await this.#addBlocks(generation, checkpoint, this.#valueRefs)
      await this.#unlessDamaged(generation, async () => {
        if (await this.#open(generation)) await this.#save(generation, checkpoint)
      })
      this.#collectGarbage()
      return !generation.isBroken
    })
  }

  stage(keepsHistory: boolean): StagedState {
    const generation = this.#newGeneration(keepsHistory ? (this.#current?.blocks ?? []) : [])
    const requireSpace = this.#spareSpace.beginFullWrite()
    // The incoming state may have been purged, so it must share no history file with the old state.
    this.#inBackground(() => this.#history.close())
    const enqueueOrDrop = <T>(job: () => Promise<T>): Promise<T> =>
      this.#enqueue(job).catch((error: unknown) => {
        this.#dropGeneration(generation)
        throw error
      })
    return {
      add: (rows) => enqueueOrDrop(() => this.#addRows(generation, rows, requireSpace)),
      finish: (checkpoint) => enqueueOrDrop(() => this.#finishStaging(generation, checkpoint, requireSpace)),
      discard: () => this.#dropGeneration(generation),
    }
  }

  read(fromIndex: number): Promise<readonly Event[] | LostEvents> {
    const pinned = this.pinHistory()
    return pinned.read(fromIndex).finally(pinned.release)
  }

  pinHistory(): PinnedBlocks {
    const generation = this.#current
    return this.#historyPins.pin(generation?.blocks ?? [], (index) => this.#reportLostEvents(generation, index))
  }

  rotateLog(): void {
    this.#log.rotate()
  }

  /** Whether the log's files and the checkpoint's folder still exist. Reads none of them. */
  async filesExist(): Promise<boolean> {
    const number = this.#current?.number
    const isListed = number === undefined || (await this.#parts.files.list('')).includes(generationFolder(number))
    return (isListed || number !== this.#current?.number) && this.#log.segmentsExist()
  }

  /**
   * Rereads all data to find damage. @throws any error from `throttle`; StoreError if files cannot be read for a reason other than damage.
   */
  async verify(throttle: Throttle): Promise<StorageVerifyResult> {
    const { files } = this.#parts
    const logDamage = await this.#log.verify(throttle)
    const generation = this.#current
    const spareSpace = this.#spareSpace
    // This needs spare space: LevelDB keeps the tables that are being read, in addition to their replacements.
    const read = (one: Generation) =>
      spareSpace.runExclusive(() => verifyCheckpoint(files, one, (bytes) => throttle(bytes, spareSpace.hasWaiters)))
    const checkpointDamage = logDamage === undefined && generation ? await read(generation) : undefined
    const pinnedGeneration = this.#current
    const pinned = this.pinHistory()
    const lostUpToIndex = await verifyHistory(this.#history, pinned.blocks, throttle).finally(pinned.release)
    if (lostUpToIndex > 0) this.#reportLostEvents(pinnedGeneration, lostUpToIndex)
    if (logDamage !== undefined) return { damage: files.damageError(logDamage).damage, lostUpToIndex }
    return { damage: generation === this.#current ? checkpointDamage : undefined, lostUpToIndex }
  }

  /**
   * Reclaims the space of deleted and overwritten keys. Checkpoints continue meanwhile.
   *
   * @param neededBytes How much LevelDB may write before it deletes anything.
   * @returns false if there is not enough free space for that now.
   */
  async compact(neededBytes = 0): Promise<boolean> {
    if (this.#isClosing || !(await this.#spareSpace.canFit(neededBytes))) return false
    // If the database is already open, do not wait for the queued jobs: their checkpoints would use up the space that was just found free.
    if (this.#current?.db === undefined || this.#generations.size > 1) {
      await this.#enqueue(async () => {
        const generation = this.#current
        if (generation !== undefined && !this.#isClosing)
          await this.#unlessDamaged(generation, () => this.#open(generation))
      })
      await this.#jobs
    }
    const compacting = this.#spareSpace.runExclusive(async () => {
      if (this.#generations.size > 1) return false
      await this.#current?.db?.compact()
      return true
    })
    // The queued jobs delete files. Wait for them too, since the caller measures the free space next.
    const [isCompacted] = await Promise.all([compacting, this.#jobs])
    return isCompacted
  }

  /** Finishes pending writes, then closes. No call may follow. */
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

  /** Opens the generation's LevelDB for writing. Returns false if a snapshot has replaced the generation meanwhile, or the log is closed. */
  async #open(generation: Generation): Promise<boolean> {
    const { db } = generation
    if (db !== undefined && (!db.needsReopen || this.#spareSpace.isInUse)) return true
    const number = ++this.#lastGeneration
    await generation.reopen(number, async () => {
      if (generation !== this.#current || this.#isClosing) return false
      await this.#log.write({ metadata: { generation: number } }, true)
      return true
    })
    this.#collectGarbage()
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

  #newGeneration(blocks: readonly StoredBlock[]): Generation {
    const generation = new Generation(this.#parts, ++this.#lastGeneration, blocks)
    this.#generations.add(generation)
    return generation
  }

  async #addRows(generation: Generation, rows: readonly StateRow[], requireSpace: RequireSpace): Promise<void> {
    await requireSpace(rows.reduce((bytes, [key, value]) => bytes + key.length + value.length, 0))
    const nodes = rows.filter(([key]) => key[0] === Section.nodes)
    const events = rows.filter(([key]) => key[0] === Section.events).map(([, value]) => value)
    generation.blocks = [...generation.blocks, ...(await writeRows(this.#history, events))]
    if (nodes.length > 0) await generation.addRows(nodes)
  }

  async #addBlocks(generation: Generation, checkpoint: Checkpoint, valueRefs?: ValueRefs): Promise<void> {
    const { pause } = this.#parts
    // New blocks must not keep alive a file that contains purged events.
    if (checkpoint.purges.length > 0) await this.#history.close()
    const stored = await writeBlocks(this.#history, checkpoint.blocks, valueRefs, pause)
    for (const { length } of stored) this.#savedBytes += length
    const parts = { history: this.#history, pause, lostUpToIndex: generation.lostUpToIndex }
    generation.blocks = await pruneHistory(parts, [...generation.blocks, ...stored], checkpoint)
  }

  async #save(generation: Generation, checkpoint: Checkpoint, requireSpace?: RequireSpace): Promise<void> {
    const before = generation.writtenBytes
    await generation.write(checkpoint, requireSpace)
    if (requireSpace !== undefined) this.#spareSpace.onFullWriteDone()
    this.#savedBytes += generation.writtenBytes - before
  }

  async #finishStaging(generation: Generation, checkpoint: Checkpoint, requireSpace: RequireSpace): Promise<number> {
    await this.#addBlocks(generation, checkpoint)
    await this.#save(generation, checkpoint, requireSpace)
    return generation.number
  }

  /** Writes a full checkpoint into a new LevelDB, because the old one is damaged, or has no room to merge its tables. */
  async #rewrite(old: Generation, checkpoint: Checkpoint): Promise<boolean> {
    await this.#history.close()
    await this.#addBlocks(old, checkpoint)
    const fresh = this.#newGeneration(old.blocks)
    fresh.lostUpToIndex = old.lostUpToIndex
    try {
      await this.#save(fresh, checkpoint, this.#spareSpace.beginFullWrite(checkpoint.freesSpace))
    } catch (error) {
      // The old generation lacks the changes of this checkpoint.
      old.isBroken = true
      this.#dropGeneration(fresh)
      // Memory may hold the only intact copy, so this failure must not end the process.
      if (!(error instanceof StoreError && (await this.#parts.mayRetry?.()))) throw error
      this.#parts.log.warn(
        { reason: error.message },
        'cannot rewrite the data yet: save a snapshot before you stop this member',
      )
      return false
    }
    if (old === this.#current) await this.write({ metadata: { generation: fresh.number } }, true)
    else this.#dropGeneration(fresh)
    return true
  }

  #reportLostEvents(generation: Generation | undefined, lostUpToIndex: number): LostEvents {
    if (generation !== undefined) generation.lostUpToIndex = Math.max(generation.lostUpToIndex, lostUpToIndex)
    this.#parts.log.warn(
      { index: lostUpToIndex },
      'past events up to this index are damaged, and are discarded: keys are not affected',
    )
    return { lostUpToIndex }
  }

  #dropGeneration(generation: Generation | undefined): void {
    if (generation === undefined || this.#isClosing) return
    this.#inBackground(async () => {
      this.#generations.delete(generation)
      this.#valueRefs.clear()
      await generation.close()
    })
    this.#collectGarbage()
  }

  #collectLogGarbage(): void {
    if (this.#log.firstSegment !== this.#collectedToSegment) this.#collectGarbage()
  }

  #collectGarbage(): void {
    this.#inBackground(async () => {
      // If the data directory was replaced while the member ran, the new files must not be deleted.
      if (!(await this.#log.segmentsExist(1))) return
      const { firstSegment } = this.#log
      this.#collectedToSegment = firstSegment
      const saved = [...this.#generations].flatMap(({ savedBlocks }) => savedBlocks)
      const blocks = [...this.#generations, ...this.#historyPins.all].flatMap((owner) => owner.blocks).concat(saved)
      // After a failed write, the log on disk may name either the previous generation or the new one.
      const hasGeneration = (one: number): boolean =>
        one === this.metadata.generation || this.#generationOf(one) !== undefined
      return removeGarbage(this.#parts.files, this.#history, { firstSegment, blocks, hasGeneration })
    })
  }

  #inBackground(job: () => Promise<void>): void {
    if (this.#isClosing) return
    this.#enqueue(job).catch((error: unknown) => {
      this.#parts.log.warn({ err: error }, 'could not delete files that are no longer needed')
    })
  }

  #enqueue<T>(job: () => Promise<T>): Promise<T> {
    const done = this.#jobs.then(job)
    this.#jobs = done.catch(() => {})
    return done
  }
}
