/** Builds entries, waiters, batches and a standalone replica for the tests in this folder. */

import { crc32 } from 'node:zlib'
import type { Log } from '../../src/platform/logger.ts'
import { RAFT_DEFAULTS } from '../../src/raft/config.ts'
import type { Message } from '../../src/raft/message.ts'
import type { Ready } from '../../src/raft/ready.ts'
import { type Entry, EntryKind, memberId } from '../../src/raft/types.ts'
import type { DiskWrite } from '../../src/replica/iteration/disk-write.ts'
import { singleMemberBindings } from '../../src/replica/membership/binding-table.ts'
import type { ReplicaParts, ReplicaSettings } from '../../src/replica/parts.ts'
import { Replica } from '../../src/replica/replica.ts'
import type { ReplicaWriteResult, WriteWaiter } from '../../src/replica/requests/waiters.ts'
import { bootstrapState } from '../../src/replica/start/bootstrap.ts'
import type { Command } from '../../src/store/commands/command.ts'
import { encodeCommand } from '../../src/store/commands/command-codec.ts'

export const SILENT: Log = { debug: () => {}, info: () => {}, warn: () => {}, error: () => {} }

export const ME = memberId('a1')

export function setCommand(path: string, value = 'x'): Command {
  return { kind: 'set', path, value, dir: false, ttl: undefined, refresh: false }
}

/** An entry that holds `command`, or one without data. */
export function makeEntry(index: number, term: number, fields: Partial<Entry> = {}, command?: Command): Entry {
  const data = command === undefined ? new Uint8Array(0) : encodeCommand(command)
  const kind = command === undefined ? EntryKind.noop : EntryKind.command
  return { kind, origin: ME, seq: index, data, checksum: crc32(data), index, term, stampMs: index * 10, ...fields }
}

/** A batch of the core with nothing in it but `fields`. */
export function batch(fields: Partial<Ready>): Ready {
  return {
    hardState: undefined,
    entries: [],
    snapshot: undefined,
    messages: [],
    messagesAfterSync: [],
    committed: [],
    reads: [],
    readsDropped: [],
    roleView: undefined,
    mustSync: false,
    ...fields,
  }
}

/** A write that waits, what it asks for, and what it heard. */
export function makeWaiter(
  seq: number,
  deadlineMs = 1000,
): WriteWaiter & { readonly command: Command; readonly heard: ReplicaWriteResult[] } {
  const heard: ReplicaWriteResult[] = []
  const command = setCommand(`/k/${seq}`)
  const { kind, origin, data, checksum } = makeEntry(seq, 0, {}, command)
  const proposal = { kind, origin, seq, data, checksum }
  return { proposal, command, done: (answer) => heard.push(answer), startedMs: 0, deadlineMs, proposedTerm: 0, heard }
}

/** A member of a new cluster, what it starts from, and everything that it sends. */
export function makeReplica(names = ['a'], more: Partial<ReplicaParts> & { settings?: ReplicaSettings } = {}) {
  const members = names.map((name, i) => ({ name, peerUrls: [`http://127.0.0.1:${2380 + i}`] }))
  const fresh = bootstrapState(members, names[0] ?? 'a', 'test', {})
  const sent: Message[] = []
  let nowMs = 0
  const parts: ReplicaParts = {
    settings: makeSettings(fresh.raft.identity.memberId),
    restored: fresh.raft,
    bindings: singleMemberBindings('f1', fresh.raft.identity.memberId, 'd1'),
    store: fresh.store,
    transport: { send: (messages) => sent.push(...messages), setRemotes: () => {}, sendSnapshot: () => {} },
    clock: { monotonicMs: () => nowMs, wallMs: () => 1_800_000_000_000 + nowMs },
    log: SILENT,
    firstSeq: 1,
    wake: () => {},
    ...more,
  }
  const pass = (ms: number): void => {
    nowMs += ms
  }
  return { replica: new Replica(parts), fresh, sent, pass, voters: fresh.raft.membership.voters }
}

export function makeSettings(id = ME, more: Partial<ReplicaSettings> = {}): ReplicaSettings {
  return {
    raft: { ...RAFT_DEFAULTS, id, random: () => 0.5 },
    log: { entriesMax: 100, bytesMax: 1024 * 1024 },
    requestsMax: 10,
    requestBytesMax: 1_000_000,
    largeWrites: {
      smallBytesMax: 10_000,
      batchBytesMax: 50_000,
      heldBytesMax: 200_000,
      pauseFactor: 2,
      pauseMsMax: 100,
    },
    requestTimeoutMs: 1000,
    electionTimeoutMs: 1000,
    removalGraceMs: 1000,
    inboxMax: 10,
    checkpoint: { entries: 10, bytes: 1024 * 1024 },
    ...more,
  }
}

/** Takes turns until there is nothing to do. Checkpoints are saved at once. @returns what was written. */
export function turns(replica: Replica): DiskWrite[] {
  const writes: DiskWrite[] = []
  for (let turn = 0; turn < 100; turn++) {
    const write = replica.poll()
    replica.flushResults()
    if (write === undefined) return writes
    replica.markWritten()
    write.checkpoint?.onFinished(true)
    writes.push(write)
  }
  throw new Error('a replica does not come to rest')
}
