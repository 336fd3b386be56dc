/**
 * What can still be read of a damaged database of format 1 or 2.
 *
 * Owns: which of its rows are believed. Changes nothing. Leaves to others: the files (`../leveldb/salvage.ts`), making a state
 * (`../salvage/merge.ts`).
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
import { isOfProcess } from '../errors.ts'
import { type SalvagedFiles, salvageFiles } from '../leveldb/salvage.ts'
import { addEntries, type Remains } from '../salvage/remains.ts'
import {
  COUNT_KEY,
  countIn,
  FORMAT_SECTION,
  GENERATION_KEY,
  MIGRATED_KEY,
  openerOf,
  RAFT_SECTION,
  stateKeyOf,
} from './old-rows.ts'
import { entriesOfPage, isPage, readRaftRows } from './raft-rows.ts'
import { RING_FILE, readSectors } from './ring.ts'

export async function readOldRemains(folder: string): Promise<Remains> {
  const files = await withRing(await salvageFiles(folder), folder)
  const stored = (key: Buffer): Buffer | undefined => files.rows.get(key.toString('latin1'))
  const isFirst = stored(FORMAT_KEY)?.at(-1) === 1 && stored(COUNT_KEY) === undefined
  const open = openerOf(isFirst ? 1 : 2, stored(MIGRATED_KEY))
  let { lost } = files
  const rows: (readonly [key: Buffer, value: Buffer | undefined])[] = []
  for (const name of [...files.rows.keys()].sort()) {
    const key = Buffer.from(name, 'latin1')
    if (key[0] === FORMAT_SECTION) continue
    const sealed = stored(key)
    const value = sealed && open(key, sealed)
    if (sealed !== undefined && value === undefined) lost += 1
    else rows.push([key, value])
  }
  const sound = rows.filter((row): row is StateRow => row[1] !== undefined)
  // Where the row that names it is lost, the newest that has marks.
  const generation =
    sound.find(([key]) => key.equals(GENERATION_KEY))?.[1].readUInt32BE() ??
    sound.findLast(([key]) => key[0] === Section.marks)?.[0].readUInt32BE(1) ??
    1
  const nodes = new Map<string, Node | undefined>()
  const events: Event[] = []
  let marks: StateMetadata | undefined
  for (const [oldKey, value] of rows) {
    const key = stateKeyOf(oldKey, generation)
    if (key?.[0] === Section.nodes) nodes.set(pathOfKey(key), value && decodeNode(pathOfKey(key), value))
    else if (key?.[0] === Section.marks) marks = value && decodeStateMetadata(value)
    else if (key !== undefined && value !== undefined) events.push(...(unlessDamaged(() => decodeEvents(value)) ?? []))
  }
  const raftRows = sound.filter(([key]) => key[0] === RAFT_SECTION)
  const entries: Entry[] = []
  for (const page of raftRows.filter(isPage)) addEntries(entries, unlessDamaged(() => entriesOfPage(page)) ?? [])
  const facts = unlessDamaged(() => readRaftRows(raftRows.filter((row) => !isPage(row))))?.raft ?? {}
  return { nodes, hasAllNodes: false, marks, events, entries, steps: new Map(), facts, lost }
}

/** Lays the whole batches of the ring over what LevelDB had, as far as they are newer. */
async function withRing(files: SalvagedFiles, folder: string): Promise<SalvagedFiles> {
  const bytes = await readFile(join(folder, RING_FILE)).catch((error: NodeJS.ErrnoException) => error)
  if (isOfProcess(bytes)) throw bytes
  if (bytes instanceof Error) return bytes.code === 'ENOENT' ? files : { ...files, lost: files.lost + 1 }
  const { batches, damagedAt } = readSectors(bytes, countIn(files.rows.get(COUNT_KEY.toString('latin1'))) ?? 0)
  const rows = new Map(files.rows)
  for (const row of batches.flatMap((batch) => batch.rows)) {
    rows.set(row.key.toString('latin1'), row.type === 'put' ? row.value : undefined)
  }
  return { rows, lost: files.lost + damagedAt.length }
}

function unlessDamaged<T>(read: () => T): T | undefined {
  try {
    return read()
  } catch (error) {
    if (error instanceof AssertionError || error instanceof StoreError) return undefined
    throw error
  }
}
