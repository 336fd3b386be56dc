/**
 * The log and the facts of formats 1 and 2: section `r` of their LevelDB.
 *
 * Owns: reading them. Every value ends with a CRC-32 of its own. A fact is a list in MessagePack under one letter. A page holds the entries
 * of one turn under the letter `e` and its first index (u64), and makes the tail of the page before it void.
 */
import assert from 'node:assert'
import { crc32 } from 'node:zlib'
import { unpack } from 'msgpackr'
import { type Entry, type Membership, memberId } from '../../raft/types.ts'
import type { LogMetadataChanges, StoredRaftState } from '../../replica/disk.ts'
import type { StateRow } from '../../store/saving/rows.ts'
import { readEntries } from '../wal/entries.ts'
import { appendEntries } from '../wal/recover.ts'

const PAGE = 'e'

export interface OldRaft {
  /** Undefined: the disk has no state. */
  readonly raft: StoredRaftState | undefined
  /** Those that are no part of `raft`. */
  readonly facts: LogMetadataChanges
}

export function isPage([key]: StateRow): boolean {
  return key[1] === PAGE.charCodeAt(0)
}

/** Fails when it is damaged. */
export function entriesOfPage(row: StateRow): readonly Entry[] {
  return readEntries(bodyOf(row), Number(row[0].readBigUInt64BE(2)))
}

/** @param rows in the order of their keys. Fails when one is damaged or missing. */
export function readRaftRows(rows: readonly StateRow[]): OldRaft {
  const fixed = new Map<string, unknown[]>()
  const all: Entry[] = []
  for (const row of rows) {
    if (isPage(row)) appendEntries(all, entriesOfPage(row))
    else fixed.set(row[0].toString('latin1', 1), unpack(bodyOf(row)) as unknown[])
  }
  const facts: LogMetadataChanges = {}
  const [application] = fixed.get('a') ?? []
  if (application !== undefined) facts.application = JSON.parse(String(application))
  if (rows.length === (application === undefined ? 0 : 1)) return { raft: undefined, facts }

  const [identity, hard, start, members] = ['i', 'h', 's', 'm'].map((letter) => fixed.get(letter))
  assert(identity && hard && start && members, 'rows of the log are missing that were written together with the first')
  const [index, term, stampMs] = start.map(Number) as [number, number, number]
  const entries = all.filter((entry) => entry.index > index)
  assert((entries[0]?.index ?? index + 1) === index + 1, `the log has a hole before index ${entries[0]?.index}`)
  // Release 0.1.0 passes over these rows, also when it makes another cluster of the data. So they name theirs.
  const ofThisCluster = (letter: string): unknown => {
    const [clusterId, content] = fixed.get(letter) ?? []
    return clusterId === identity[0] ? content : undefined
  }
  if (ofThisCluster('d') !== undefined) facts.roster = JSON.parse(String(ofThisCluster('d')))
  if (ofThisCluster('b') === hard[0]) facts.isRestored = true
  if (fixed.has('f')) facts.isRefounded = true
  const vote = hard[1] ? memberId(String(hard[1])) : undefined
  const raft: StoredRaftState = {
    identity: { clusterId: String(identity[0]), memberId: memberId(String(identity[1])) },
    hardState: { term: Number(hard[0]), vote, commitIndex: Number(hard[2]) },
    logStart: { index, term, stampMs, membership: membershipOf(start[3], start[4]) },
    membership: membershipOf(members[0], members[1]),
    entries,
  }
  return { raft, facts }
}

function bodyOf([key, value]: StateRow): Buffer {
  const body = value.subarray(0, -4)
  const isSound = body.length > 0 && value.readUInt32BE(body.length) === crc32(body)
  assert(isSound, `the row "${key.toString('latin1', 1, 2)}" of the log is not what was written`)
  return body
}

function membershipOf(voters: unknown, learners: unknown): Membership {
  assert(Array.isArray(voters) && Array.isArray(learners), 'a membership row holds two lists')
  return { voters: voters.map((id) => memberId(String(id))), learners: learners.map((id) => memberId(String(id))) }
}
