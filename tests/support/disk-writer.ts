/**
 * A process that opens a database, verifies its contents, and writes until it is killed.
 *
 * Usage: `node tests/support/disk-writer.ts DIRECTORY ACKNOWLEDGED`
 *
 * Each entry is derived from its index alone, so the next run can compute the expected contents. Checkpoints and trims run concurrently. It
 * prints `open`, and then the index of each entry once it is on disk.
 */
import { crc32 } from 'node:zlib'
import { Database } from '../../src/disk/database.ts'
import { type Entry, EntryKind } from '../../src/raft/types.ts'
import type { StoredMemberState } from '../../src/replica/disk.ts'
import { saveState } from '../../src/replica/saving/save-state.ts'
import { bootstrapState } from '../../src/replica/start/bootstrap.ts'
import { decodeCommand, encodeCommand } from '../../src/store/commands/command-codec.ts'

const KEYS = 50
const SEGMENT_BYTES = 256 * 1024
const CHECKPOINT_ENTRIES = 7
const WHOLE_ENTRIES = 5 * CHECKPOINT_ENTRIES

const pathAt = (index: number): string => `/k${index % KEYS}`

function valueAt(index: number): string {
  // Most are small; some fill several blocks, so that segments, journals and tables change often.
  return ''.padEnd(index % 10 === 0 ? (index * 7919) % 400_000 : index % 300, `${index} `)
}

async function found(): Promise<StoredMemberState> {
  const state = bootstrapState([{ name: 'a', peerUrls: ['http://127.0.0.1:1'] }], 'a', 'test', {})
  await saveState(disk, state)
  return state
}

function entryAt(index: number): Entry {
  const value = valueAt(index)
  const data = encodeCommand({ kind: 'set', path: pathAt(index), value, dir: false, ttl: undefined, refresh: false })
  const origin = raft.identity.memberId
  return { kind: EntryKind.command, origin, seq: index, data, checksum: crc32(data), index, term: 1, stampMs: index }
}

async function saveAndTrim(isWhole: boolean): Promise<void> {
  const { membership } = raft
  const cut = store.captureCheckpoint(isWhole)
  if (!(await disk.checkpoint({ ...cut, membership }))) throw new Error('the checkpoint is damaged')
  cut.markSaved()
  const { appliedIndex: index, appliedTerm: term, stampMs } = cut.stateMeta
  await disk.write({ metadata: { logStart: { index, term, stampMs, membership } } }, true)
}

const [directory = '', acknowledged = '0'] = process.argv.slice(2)
const log = {
  info() {},
  warn(fields: object, message: string) {
    console.error(message, fields)
    process.exit(1)
  },
}
const disk = await Database.open(directory, { segmentBytes: SEGMENT_BYTES, log })
const { raft, store } = (await disk.load()) ?? (await found())
for (const entry of raft.entries) if (entry.index > store.appliedIndex) store.apply(entry, decodeCommand(entry.data))
const last = store.appliedIndex
if (last < Number(acknowledged)) throw new Error(`entry ${acknowledged} was acknowledged, and the last one is ${last}`)
// The first entry founded the cluster.
for (let index = Math.max(2, last - KEYS + 1); index <= last; index += 1) {
  if (store.tree.find(pathAt(index))?.value !== valueAt(index))
    throw new Error(`entry ${index} of ${last} is not there`)
}
console.log('open')
let isSaving = false
for (let index = last + 1; ; index += 1) {
  const entry = entryAt(index)
  await disk.write(
    { metadata: { hardState: { term: 1, vote: undefined, commitIndex: index } }, entries: [entry] },
    true,
  )
  console.log(index)
  store.apply(entry, decodeCommand(entry.data))
  if (index % CHECKPOINT_ENTRIES !== 0 || isSaving) continue
  isSaving = true
  void saveAndTrim(index % WHOLE_ENTRIES === 0).then(() => {
    isSaving = false
  })
}
