/** An in-memory write-ahead log that a test writes and then recovers, as a starting member would. */
import { WriteAheadLog } from '../../../src/disk/wal/log.ts'
import { NO_LOG, type RecoveredLog, recoverLog } from '../../../src/disk/wal/recover.ts'
import type { Entry } from '../../../src/raft/types.ts'
import type { Access, MemoryFiles } from '../../support/memory-files.ts'
import { entryOf } from '../disk-rig.ts'

export const SECTOR_BYTES = 512
/** Of a record with one entry of the usual size. A segment holds three of them. */
export const RECORD_BYTES = 3 * SECTOR_BYTES

export function entry(index: number, term = 1, bytes = 1100): Entry {
  return entryOf(index, term, Buffer.alloc(bytes, `${index}/${term} `))
}

export function entriesTo(last: number): Entry[] {
  return Array.from({ length: last }, (_, at) => entry(at + 1))
}

export function recover(files: MemoryFiles): Promise<RecoveredLog> {
  return recoverLog(files.port())
}

export async function openLog(files: MemoryFiles, access: Access = {}): Promise<WriteAheadLog> {
  const salt = (): number => 0x51a70000 + files.files.size
  const parts = { files: files.port(access), segmentBytes: 3 * RECORD_BYTES, salt }
  const log = new WriteAheadLog(parts, files.mark === undefined ? NO_LOG : await recover(files))
  await log.resume()
  return log
}

/** Writes a record for each entry. */
export async function append(files: MemoryFiles, entries: readonly Entry[]): Promise<WriteAheadLog> {
  const log = await openLog(files)
  for (const one of entries) await log.write({ metadata: {}, entries: [one] }, true)
  return log
}

/** The paths of the segments, in order. */
export function segmentsOf({ files }: MemoryFiles): string[] {
  return [...files.keys()].filter((path) => path.endsWith('.wal')).sort()
}
