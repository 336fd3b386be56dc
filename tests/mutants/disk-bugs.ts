/** Bugs in storage: the log, the checkpoint, the history, and the order of their writes. */
import type { Bug } from './bug.ts'

const LOG = 'src/disk/wal/log.ts'
const RECOVER = 'src/disk/wal/recover.ts'
const SYSTEM = 'src/disk/system-files.ts'

const LOG_TEST = 'tests/disk/wal/log.test.ts'
const RECOVER_TEST = 'tests/disk/wal/recover.test.ts'
const SYNCED_TEST = 'tests/disk/synced.test.ts'
const MODEL_TEST = 'tests/disk/storage.integration.test.ts'

export const DISK_BUGS: readonly Bug[] = [
  {
    name: 'a write is answered before its record is synced',
    file: LOG,
    find: 'await (this.#tail as AppendFile).append(bytes)',
    put: 'void (this.#tail as AppendFile).append(bytes)',
    risks: 'data',
    test: LOG_TEST,
  },
  {
    name: 'the system is not told to sync what is appended',
    file: SYSTEM,
    find: '(USES_O_DSYNC ? constants.O_DSYNC : 0)',
    put: '0',
    risks: 'data',
    test: SYNCED_TEST,
  },
  {
    name: 'the folder is not synced after a new segment',
    file: SYSTEM,
    find: 'await Promise.all([file.sync(), syncFolder(dirname(path))])',
    put: 'await file.sync()',
    risks: 'data',
    test: SYNCED_TEST,
  },
  {
    name: 'the checksum of a record is not checked',
    file: 'src/disk/wal/record.ts',
    find: '!== bytes.readUInt32BE(from + BODY_CRC_AT)) continue',
    put: '< 0) continue',
    risks: 'data',
    test: RECOVER_TEST,
  },
  {
    name: 'a gap in the sequence of records is not noticed',
    file: RECOVER,
    find: 'next === undefined ? from > 0 : sequence !== next',
    put: 'next === undefined && from > 0',
    risks: 'data',
    test: RECOVER_TEST,
  },
  {
    name: 'a log that ends before its mark is served',
    file: RECOVER,
    find: 'Math.max(syncMarkCount, ',
    put: 'Math.max(0, ',
    risks: 'data',
    test: RECOVER_TEST,
  },
  {
    name: 'a segment is deleted before a checkpoint holds all of its entries',
    file: LOG,
    find: 'if (index > segment.indexMax) segment.indexMax = index',
    put: 'if (segment.indexMax === 0) segment.indexMax = index',
    risks: 'data',
    test: LOG_TEST,
  },
  {
    name: 'a segment is deleted while the history refers to it',
    file: 'src/disk/garbage.ts',
    find: ' && !referenced.has(segment.number)',
    put: '',
    risks: 'data',
    test: LOG_TEST,
  },
  {
    name: 'the history is not synced before the checkpoint that names it',
    file: 'src/disk/history/history-files.ts',
    find: 'await tail.file.append(',
    put: 'void tail.file.append(',
    risks: 'data',
    test: MODEL_TEST,
  },
  {
    name: 'the proof of a checkpoint is not checked',
    file: 'src/disk/checkpoint/read.ts',
    find: '!treeChecksum.equals(header.nodes) || ',
    put: '',
    risks: 'data',
    test: 'tests/disk/checkpoint/read.test.ts',
  },
  {
    name: 'the scrub takes an older checkpoint for the last one',
    file: 'src/disk/verify.ts',
    find: 'stateMetadata.appliedIndex >= savedIndex',
    put: 'stateMetadata.appliedIndex >= 0',
    risks: 'data',
    test: 'tests/server/health/scrub.integration.test.ts',
  },
]
