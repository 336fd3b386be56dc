/**
 * Runs random appends, checkpoints, trims and snapshots against the storage, with a power cut at any step. After each restart the storage
 * must match a model.
 *
 * `STORAGE_RUNS=1000` tries more seeds than the default. A failure prints its seed, and `TEST_SEED=n STORAGE_RUNS=1` replays it.
 */

import assert from 'node:assert'
import { setImmediate as nextPass } from 'node:timers/promises'
import { expect, test } from 'vitest'
import type { Storage } from '../../src/disk/storage.ts'
import type { Entry } from '../../src/raft/types.ts'
import type { LogMetadataChanges, LogWrite } from '../../src/replica/disk.ts'
import { encodeCommand } from '../../src/store/commands/command-codec.ts'
import { HISTORY_LIMITS_DEFAULT } from '../../src/store/options.ts'
import { encodeSnapshot, receiveSnapshot } from '../../src/store/saving/snapshot.ts'
import { StateMachine } from '../../src/store/state-machine.ts'
import { type Chance, MemoryFiles } from '../support/memory-files.ts'
import { SEED, sized } from '../support/search.ts'
import { command } from '../support/store-rig.ts'
import { chanceOf } from './chance.ts'
import { applyEntries, entryOf, eventsOn, loadOrFound, MEMBERSHIP, startAt } from './disk-rig.ts'

const RUNS = Number(process.env['STORAGE_RUNS'] ?? sized(10, 100))
const LIVES = 12
const SEGMENT_BYTES = 4096
const OPTIONS = { history: { ...HISTORY_LIMITS_DEFAULT, eventsMax: 25, memoryEventsMax: 3 } }

/** What the log says after one write. */
interface Version {
  readonly number: number
  /** All that there ever were, from index 1. */
  readonly entries: readonly Entry[]
  readonly term: number
  readonly commitIndex: number
  readonly startIndex: number
}

/** A store that never saw a disk, so all of its history is in memory. */
function modelAt({ entries }: Version, index: number): StateMachine {
  const store = new StateMachine(OPTIONS)
  applyEntries(store, entries.slice(0, index))
  return store
}

class Run {
  readonly seen = { tornWrites: 0, snapshots: 0, segmentsOfHistory: 0 }
  readonly #files = new MemoryFiles()
  readonly #random: Chance
  /** The last that was answered, and all that were begun after it. */
  #versions: Version[] = [{ number: 0, entries: [], term: 1, commitIndex: 0, startIndex: 0 }]
  /** Of the last checkpoint that was answered. */
  #checkedIndex = 0
  /** Up to here the log may be trimmed. */
  #savedIndex = 0
  /** Syncs and pauses, which end in any order. */
  #waiting: (() => void)[] = []
  readonly #busy = new Set<string>()
  readonly #failures: unknown[] = []
  #disk!: Storage
  #store!: StateMachine

  constructor(seed: number) {
    this.#random = chanceOf(seed)
  }

  /** One process, from its start to a power cut. */
  async live(): Promise<void> {
    const { below } = this.#random
    let phase = 'starting'
    const later = (act = () => {}): Promise<void> =>
      phase === 'starting' ? Promise.resolve(act()) : new Promise((done) => this.#waiting.push(() => done(act())))
    const warn = (fields: object, message: string) => this.#failures.push(new Error(message, { cause: fields }))
    const isOver = (): boolean => phase === 'over'
    this.#disk = await this.#files.open({ sync: later, pause: later, isOver, warn, segmentBytes: SEGMENT_BYTES })
    await this.#load()
    phase = 'running'
    for (let steps = below(150); steps > 0; steps -= 1) {
      if (this.#waiting.length > 0 && below(5) < 3) this.#waiting.splice(below(this.#waiting.length), 1)[0]?.()
      else this.#act()
      await nextPass()
      if (this.#failures.length > 0) throw this.#failures[0]
    }
    phase = 'over'
    this.#waiting = []
    this.#busy.clear()
    this.seen.tornWrites += this.#files.powerCut(this.#random)
  }

  get #latest(): Version {
    return this.#versions.at(-1) as Version
  }

  async #load(): Promise<void> {
    const { raft, store } = await loadOrFound(this.#disk, OPTIONS)
    const { number } = (this.#disk.metadata.application ?? { number: 0 }) as { number: number }
    const version = this.#versions.find((one) => one.number === number)
    assert(version !== undefined, `write ${this.#versions[0]?.number} was answered, and the log ends with ${number}`)
    const { entries, term, commitIndex, startIndex } = version
    assert.deepEqual([raft.hardState, raft.logStart.index], [{ term, vote: undefined, commitIndex }, startIndex])
    assert.deepEqual(raft.entries, entries.slice(startIndex))
    assert(store.appliedIndex >= Math.max(this.#checkedIndex, startIndex), 'a checkpoint that was answered is there')
    assert(store.appliedIndex <= commitIndex && !this.#disk.needsRepair, 'nothing is applied early, or damaged')
    const model = modelAt(version, store.appliedIndex)
    assert.deepEqual([store.digest(), store.stateMeta], [model.digest(), model.stateMeta])
    assert.deepEqual(await eventsOn(this.#disk, store.history.clearedTo), model.history.inMemory())
    assert.deepEqual(await this.#disk.verify(async () => {}), { damage: undefined, lostUpToIndex: 0 })
    this.seen.segmentsOfHistory += this.#referredSegments()
    this.#versions = [version]
    this.#savedIndex = startIndex
    this.#store = store
    applyEntries(store, entries.slice(0, commitIndex))
  }

  #referredSegments(): number {
    const { blocks, release } = this.#disk.pinHistory()
    release()
    return new Set(blocks.flatMap(({ segments }) => segments)).size
  }

  #act(): void {
    const way = this.#random.below(40)
    if (way < 20) this.#begin(`append ${way % 2}`, () => this.#append())
    else if (way < 28) this.#begin('checkpoint', () => this.#checkpoint(way === 20))
    else if (way < 35) this.#begin('trim', () => this.#trim())
    else if (way < 38) this.#begin('read', () => this.#read())
    else if (way < 39) this.#begin('snapshot', () => this.#install())
    else this.#disk.rotateLog()
  }

  /** One of each name at a time. */
  #begin(name: string, work: () => Promise<void>): void {
    if (this.#busy.has(name)) return
    this.#busy.add(name)
    work().then(
      () => this.#busy.delete(name),
      (error: unknown) => this.#failures.push(error),
    )
  }

  async #write(change: Partial<Version>, more: Partial<LogWrite>): Promise<void> {
    const version = { ...this.#latest, ...change, number: this.#latest.number + 1 }
    const { number, term, commitIndex } = version
    this.#versions.push(version)
    const facts: LogMetadataChanges = { application: { number }, hardState: { term, vote: undefined, commitIndex } }
    await this.#disk.write({ ...more, metadata: { ...facts, ...more.metadata } }, true)
    this.#versions = this.#versions.filter((one) => one.number >= number)
    applyEntries(this.#store, version.entries.slice(0, commitIndex))
  }

  /** Goes on behind the log, or replaces some of what is not committed. */
  #grown(): { readonly entries: readonly Entry[]; readonly term: number; readonly kept: number } {
    const { below } = this.#random
    const { entries, commitIndex } = this.#latest
    const kept = below(4) === 0 ? commitIndex + below(entries.length - commitIndex + 1) : entries.length
    const term = this.#latest.term + (kept < entries.length ? 1 : 0)
    const more = Array.from({ length: 1 + below(3) }, (_, at) => {
      const path = `/${below(2)}/${below(3)}`
      const value = ''.padEnd(below(3) === 0 ? below(30) : 500 + below(2000), `${below(1e9)} `)
      const removal = command.remove(path.slice(0, 2 + 2 * below(2)), { recursive: true })
      const asked = below(8) === 0 ? removal : command.set(path, value, { refresh: below(10) === 0 })
      return entryOf(kept + 1 + at, term, Buffer.from(encodeCommand(asked)))
    })
    return { entries: [...entries.slice(0, kept), ...more], term, kept }
  }

  async #append(): Promise<void> {
    if (this.#busy.has('snapshot')) return
    const { entries, term, kept } = this.#grown()
    const commitIndex = Math.max(this.#latest.commitIndex, entries.length - this.#random.below(6))
    await this.#write({ entries, term, commitIndex }, { entries: entries.slice(kept) })
  }

  async #checkpoint(isWhole: boolean): Promise<void> {
    const cut = this.#store.captureCheckpoint(isWhole)
    const snapshots = this.seen.snapshots
    const isSwitching = this.#busy.has('snapshot')
    assert(await this.#disk.checkpoint({ ...cut, membership: MEMBERSHIP }), 'the checkpoint is saved')
    cut.markSaved()
    this.#savedIndex = Math.max(this.#savedIndex, cut.stateMeta.appliedIndex)
    // Beside a snapshot it may belong to a state that the log does not name, yet or any more.
    if (!isSwitching && snapshots === this.seen.snapshots) this.#checkedIndex = cut.stateMeta.appliedIndex
  }

  async #trim(): Promise<void> {
    const { entries, startIndex } = this.#latest
    const index = this.#savedIndex - this.#random.below(3)
    if (index <= startIndex) return
    await this.#write(
      { startIndex: index },
      { metadata: { logStart: startAt(index, (entries[index - 1] as Entry).term) } },
    )
  }

  /** Reads the history of this moment some steps later. */
  async #read(): Promise<void> {
    const held = this.#disk.pinHistory()
    const { clearedTo } = this.#store.history
    const events = await eventsOn(held, clearedTo)
    for (let turn = 0; turn < 5; turn += 1) await new Promise<void>((done) => this.#waiting.push(done))
    assert.deepEqual(await eventsOn(held, clearedTo), events)
    held.release()
  }

  async #install(): Promise<void> {
    const { entries, term } = this.#grown()
    const index = entries.length - this.#random.below(entries.length - this.#latest.commitIndex)
    const image = modelAt({ ...this.#latest, entries }, index).captureImage()
    const staging = this.#disk.stage(false)
    const staged = await receiveSnapshot(
      encodeSnapshot(image, { read: async () => [] }, async () => {}),
      staging,
      OPTIONS,
    )
    const cut = staged.captureCheckpoint()
    const generation = await staging.finish({ ...cut, membership: MEMBERSHIP })
    cut.markSaved()
    if (this.#random.below(4) === 0) return staging.discard()
    this.#store.install(staged)
    this.#savedIndex = index
    this.seen.snapshots += 1
    const facts = { generation, logStart: startAt(index, staged.appliedTerm) }
    const change = { entries: entries.slice(0, index), term, commitIndex: index, startIndex: index }
    await this.#write(change, { metadata: facts, discardsEarlierEntries: true })
  }
}

test('after each power cut, the state, the log and the history match the model', {
  timeout: 60_000 + RUNS * 2_000,
}, async () => {
  const runs: Run['seen'][] = []
  for (let seed = SEED; seed < SEED + RUNS; seed += 1) {
    const run = new Run(seed)
    for (let life = 0; life < LIVES; life += 1) {
      await run.live().catch((error: unknown) => {
        throw new Error(`TEST_SEED=${seed}, life ${life}`, { cause: error })
      })
    }
    runs.push(run.seen)
  }
  for (const name of ['tornWrites', 'snapshots', 'segmentsOfHistory'] as const) {
    expect(RUNS < 10 || runs.some((seen) => seen[name] > 0), `TEST_SEED=${SEED}: ${name}`).toBe(true)
  }
})
