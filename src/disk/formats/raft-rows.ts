/**
 * Reads the Raft log and its metadata in formats 1 and 2, from section `r` of their LevelDB.
 *
 * Every value ends with its own CRC-32. Each metadata item is a MessagePack list under a one-letter key. A page holds the entries of one
 * write, under the letter `e` and its first index (u64). It replaces any overlapping tail of the previous page.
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
  /** Undefined if the disk has no state. */
  readonly raft: StoredRaftState | undefined
  /** The log metadata that is not part of `raft`. */
  readonly metadata: LogMetadataChanges
}

export function isPage([key]: StateRow): boolean {
  return key[1] === PAGE.charCodeAt(0)
}

/** Throws if the page is damaged. */
export function entriesOfPage(row: StateRow): readonly Entry[] {
  return readEntries(bodyOf(row), Number(row[0].readBigUInt64BE(2)))
}

/** Throws if a row is damaged or missing. @param rows In key order. */
export function readRaftRows(rows: readonly StateRow[]): OldRaft {
  const metadataRows = new Map<string, unknown[]>()
  const allEntries: Entry[] = []
  for (const row of rows) {
    if (isPage(row)) appendEntries(allEntries, entriesOfPage(row))
    else metadataRows.set(row[0].toString('latin1', 1), unpack(bodyOf(row)) as unknown[])
  }
  const metadata: LogMetadataChanges = {}
  const [application] = metadataRows.get('a') ?? []
  if (application !== undefined) metadata.application = JSON.parse(String(application))
  if (rows.length === (application === undefined ? 0 : 1)) return { raft: undefined, metadata }

  const [identity, hardState, start, members] = ['i', 'h', 's', 'm'].map((letter) => metadataRows.get(letter))
  assert(identity && hardState && start && members, 'the log lacks its identity, hard state, start or membership row')
  const [index, term, stampMs] = start.map(Number) as [number, number, number]
  const entries = allEntries.filter((entry) => entry.index > index)
  assert((entries[0]?.index ?? index + 1) === index + 1, `the log has a hole before index ${entries[0]?.index}`)
  // Release 0.1.0 ignores these rows, even when it turns the data into a new cluster. So each row names the cluster that it belongs to.
  const ofThisCluster = (letter: string): unknown => {
    const [clusterId, content] = metadataRows.get(letter) ?? []
    return clusterId === identity[0] ? content : undefined
  }
  if (ofThisCluster('d') !== undefined) metadata.roster = JSON.parse(String(ofThisCluster('d')))
  if (ofThisCluster('b') === hardState[0]) metadata.isRestored = true
  if (metadataRows.has('f')) metadata.isRefounded = true
  const vote = hardState[1] ? memberId(String(hardState[1])) : undefined
  const raft: StoredRaftState = {
    identity: { clusterId: String(identity[0]), memberId: memberId(String(identity[1])) },
    hardState: { term: Number(hardState[0]), vote, commitIndex: Number(hardState[2]) },
    logStart: { index, term, stampMs, membership: membershipOf(start[3], start[4]) },
    membership: membershipOf(members[0], members[1]),
    entries,
  }
  return { raft, metadata }
}

function bodyOf([key, value]: StateRow): Buffer {
  const body = value.subarray(0, -4)
  const isIntact = body.length > 0 && value.readUInt32BE(body.length) === crc32(body)
  assert(isIntact, `the row "${key.toString('latin1', 1, 2)}" of the log is not what was written`)
  return body
}

function membershipOf(voters: unknown, learners: unknown): Membership {
  assert(Array.isArray(voters) && Array.isArray(learners), 'a membership row must list voters and learners')
  return { voters: voters.map((id) => memberId(String(id))), learners: learners.map((id) => memberId(String(id))) }
}
