/**
 * A minimal stand-in for a member, for storage tests. It writes and applies entries, and it saves checkpoints and trims the log when the
 * test calls for it.
 *
 * Also provides fake entries and log metadata, and a helper that reads the whole event history from a disk.
 */
import assert from 'node:assert'
import { crc32 } from 'node:zlib'
import type { Storage } from '../../src/disk/storage.ts'
import { type Entry, EntryKind, type Membership, memberId, type SnapshotMeta } from '../../src/raft/types.ts'
import type { StoredMemberState } from '../../src/replica/disk.ts'
import { saveState } from '../../src/replica/saving/save-state.ts'
import type { Command } from '../../src/store/commands/command.ts'
import { decodeCommand, encodeCommand } from '../../src/store/commands/command-codec.ts'
import type { Event } from '../../src/store/events/event.ts'
import type { StoreOptions } from '../../src/store/options.ts'
import type { HistoryReader } from '../../src/store/ports.ts'
import { StateMachine } from '../../src/store/state-machine.ts'

const SELF = memberId('a1')
export const MEMBERSHIP: Membership = { voters: [SELF], learners: [] }

export function entryOf(index: number, term: number, data: Uint8Array): Entry {
  return { kind: EntryKind.command, origin: SELF, seq: index, data, checksum: crc32(data), index, term, stampMs: 0 }
}

export function startAt(index: number, term: number): SnapshotMeta {
  return { index, term, stampMs: 0, membership: MEMBERSHIP }
}

/** Applies those that the store lacks. */
export function applyEntries(store: StateMachine, entries: readonly Entry[]): void {
  for (const entry of entries) {
    if (entry.index > store.appliedIndex) store.apply(entry, decodeCommand(Buffer.from(entry.data)))
  }
}

/** The state of a disk. One that has none gets an empty one. */
export async function loadOrFound(disk: Storage, options?: StoreOptions): Promise<StoredMemberState> {
  const found = await disk.load(options)
  if (found !== undefined) return found
  const raft = {
    identity: { clusterId: 'c1', memberId: SELF },
    hardState: { term: 1, vote: undefined, commitIndex: 0 },
    logStart: startAt(0, 0),
    membership: MEMBERSHIP,
    entries: [],
  }
  const state = { raft, store: new StateMachine(options) }
  await saveState(disk, state)
  return state
}

/** All events on the disk after `clearedTo`. Fails when some are lost. */
export async function eventsOn(history: HistoryReader, clearedTo: number): Promise<Event[]> {
  const all: Event[] = []
  for (;;) {
    const events = await history.read((all.at(-1)?.index ?? clearedTo) + 1)
    assert(!('lostUpToIndex' in events), `events are lost: ${JSON.stringify(events)}`)
    if (events.length === 0) return all
    all.push(...events)
  }
}

export class DiskRig {
  readonly disk: Storage
  readonly store: StateMachine

  private constructor(disk: Storage, store: StateMachine) {
    this.disk = disk
    this.store = store
  }

  /** Loads the disk, and applies its whole log. */
  static async on(disk: Storage, options?: StoreOptions): Promise<DiskRig> {
    const { raft, store } = await loadOrFound(disk, options)
    applyEntries(store, raft.entries)
    return new DiskRig(disk, store)
  }

  /** Writes the commands as one record, and applies them. */
  async do(...commands: readonly Command[]): Promise<void> {
    const { appliedIndex } = this.store
    const entries = commands.map((one, at) => entryOf(appliedIndex + 1 + at, 1, Buffer.from(encodeCommand(one))))
    const hardState = { term: 1, vote: undefined, commitIndex: appliedIndex + entries.length }
    await this.disk.write({ metadata: { hardState }, entries }, true)
    applyEntries(this.store, entries)
  }

  /** Writes a checkpoint. */
  async save(isWhole = false): Promise<void> {
    const cut = this.store.captureCheckpoint(isWhole)
    assert(await this.disk.checkpoint({ ...cut, membership: MEMBERSHIP }), 'the checkpoint is saved')
    cut.markSaved()
  }

  /** Writes a checkpoint, gives up the log that it holds, and waits until the files are deleted. */
  async trim(): Promise<void> {
    await this.save()
    await this.disk.write({ metadata: { logStart: startAt(this.store.appliedIndex, 1) } }, true)
    await this.disk.compact()
  }
}
