/**
 * Reads the intact rows of a damaged database in format 1 or 2. Modifies nothing.
 *
 * `../leveldb/salvage.ts` reads the files, and `../salvage/merge.ts` builds a state from the result.
 */
import { AssertionError } from 'node:assert'
import { readFile } from 'node:fs/promises'
import { join } from 'node:path'
import type { Entry } from '../../raft/types.ts'
import { StoreError } from '../../store/errors.ts'
import type { Event } from '../../store/events/event.ts'
import { decodeEvents } from '../../store/events/event-rows.ts'
import {
  decodeNode,
  decodeStateMetadata,
  pathOfKey,
  Section,
  type StateMetadata,
  type StateRow,
} from '../../store/saving/rows.ts'
import type { Node } from '../../store/tree/node.ts'
import { FORMAT_KEY } from '../data-directory.ts'
import { isEnvironmentError } from '../errors.ts'
import { type SalvagedFiles, salvageFiles } from '../leveldb/salvage.ts'
import { addEntries, type SalvageableData } from '../salvage/salvageable-data.ts'
import {
  COUNT_KEY,
  FORMAT_SECTION,
  GENERATION_KEY,
  MIGRATED_KEY,
  parseWriteCount,
  RAFT_SECTION,
  rowDecoderFor,
  stateKeyOf,
} from './old-rows.ts'
import { entriesOfPage, isPage, readRaftRows } from './raft-rows.ts'
import { RING_FILE, readSectors } from './ring.ts'

export async function readOldSalvageableData(folder: string): Promise<SalvageableData> {
  const files = await withRing(await salvageFiles(folder), folder)
  const stored = (key: Buffer): Buffer | undefined => files.rows.get(key.toString('latin1'))
  const isFormat1 = stored(FORMAT_KEY)?.at(-1) === 1 && stored(COUNT_KEY) === undefined
  const decodeRow = rowDecoderFor(isFormat1 ? 1 : 2, stored(MIGRATED_KEY))
  let { corruptCount } = files
  const rows: (readonly [key: Buffer, value: Buffer | undefined])[] = []
  for (const name of [...files.rows.keys()].sort()) {
    const key = Buffer.from(name, 'latin1')
    if (key[0] === FORMAT_SECTION) continue
    const raw = stored(key)
    const value = raw && decodeRow(key, raw)
    if (raw !== undefined && value === undefined) corruptCount += 1
    else rows.push([key, value])
  }
  const liveRows = rows.filter((row): row is StateRow => row[1] !== undefined)
  // If the generation row is lost, use the newest generation that has a state metadata row.
  const generation =
    liveRows.find(([key]) => key.equals(GENERATION_KEY))?.[1].readUInt32BE() ??
    liveRows.findLast(([key]) => key[0] === Section.stateMeta)?.[0].readUInt32BE(1) ??
    1
  const nodes = new Map<string, Node | undefined>()
  const events: Event[] = []
  let stateMetadata: StateMetadata | undefined
  for (const [oldKey, value] of rows) {
    const key = stateKeyOf(oldKey, generation)
    if (key?.[0] === Section.nodes) nodes.set(pathOfKey(key), value && decodeNode(pathOfKey(key), value))
    else if (key?.[0] === Section.stateMeta) stateMetadata = value && decodeStateMetadata(value)
    else if (key !== undefined && value !== undefined) events.push(...(unlessDamaged(() => decodeEvents(value)) ?? []))
  }
  const raftRows = liveRows.filter(([key]) => key[0] === RAFT_SECTION)
  const entries: Entry[] = []
  for (const page of raftRows.filter(isPage)) addEntries(entries, unlessDamaged(() => entriesOfPage(page)) ?? [])
  const metadata = unlessDamaged(() => readRaftRows(raftRows.filter((row) => !isPage(row))))?.raft ?? {}
  return { nodes, hasAllNodes: false, stateMetadata, events, entries, indexSteps: new Map(), metadata, corruptCount }
}

/** Applies the ring file's complete batches that are newer than LevelDB's rows. */
async function withRing(files: SalvagedFiles, folder: string): Promise<SalvagedFiles> {
  const bytes = await readFile(join(folder, RING_FILE)).catch((error: NodeJS.ErrnoException) => error)
  if (isEnvironmentError(bytes)) throw bytes
  if (bytes instanceof Error)
    return bytes.code === 'ENOENT' ? files : { ...files, corruptCount: files.corruptCount + 1 }
  const { batches, damagedAt } = readSectors(bytes, parseWriteCount(files.rows.get(COUNT_KEY.toString('latin1'))) ?? 0)
  const rows = new Map(files.rows)
  for (const row of batches.flatMap((batch) => batch.rows)) {
    rows.set(row.key.toString('latin1'), row.type === 'put' ? row.value : undefined)
  }
  return { rows, corruptCount: files.corruptCount + damagedAt.length }
}

function unlessDamaged<T>(read: () => T): T | undefined {
  try {
    return read()
  } catch (error) {
    if (error instanceof AssertionError || error instanceof StoreError) return undefined
    throw error
  }
}
