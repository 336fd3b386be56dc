/**
 * A state made of what can still be read of a damaged database.
 *
 * Owns: which rows are believed, and what stands in for those that are missing: directories, marks, the generation. Past events are left
 * behind, since nobody could tell which are missing: a watcher that asks for them is told that they are gone. Leaves to others: the files
 * (`leveldb/salvage.ts`), raft's rows and the log (the replica), founding a cluster with the state (`server/recovery/salvage.ts`).
 */
import { readFile } from 'node:fs/promises'
import { join } from 'node:path'
import { ByteWriter } from '../store/bytes.ts'
import { Children } from '../store/children.ts'
import { makeDirectory, type Node } from '../store/node.ts'
import type { StoreOptions } from '../store/options.ts'
import { Rebuilder } from '../store/rebuild.ts'
import {
  decodeMarks,
  decodeNode,
  encodeMarks,
  encodeNode,
  FIRST_GENERATION,
  FORMAT_KEY,
  GENERATION_KEY,
  KEY_PREFIX_BYTES,
  type Marks,
  nodeKey,
  type Row,
  readGeneration,
  Section,
  sectionKey,
  zeroMarks,
} from '../store/rows.ts'
import type { StateMachine } from '../store/state-machine.ts'
import { MIGRATED_KEY } from './formats/migration.ts'
import { COUNT_KEY, countIn } from './level-writer.ts'
import { type SalvagedFiles, salvageFiles } from './leveldb/salvage.ts'
import { RING_FILE } from './ring/ring-file.ts'
import { readSectors } from './ring/sectors.ts'
import { unseal } from './row-checksum.ts'

export interface Salvaged {
  readonly store: StateMachine
  /** What `store` was made of, in `FIRST_GENERATION`. */
  readonly rows: readonly Row[]
  /** Keys of the users among them. */
  readonly keys: number
  /** Rows of the replica, in the order of their keys. */
  readonly raftRows: readonly (readonly [Buffer, Buffer])[]
  /** Blocks, records and rows that are not what was written, as far as they can be counted. */
  readonly lost: number
}

/** Reads what is left of the database in `folder`, and changes nothing there. */
export async function salvageStore(folder: string, options: StoreOptions): Promise<Salvaged> {
  const files = await withRing(await salvageFiles(folder), folder)
  const sound = new Map<string, Buffer>()
  const deleted = new Set<string>()
  let { lost } = files
  const isSealed = sealRule(files.rows)
  for (const [name, stored] of files.rows) {
    const key = Buffer.from(name, 'latin1')
    if (stored === undefined) deleted.add(name)
    else if (key[0] !== Section.format) {
      const value = isSealed(key) ? unseal(key, stored) : stored
      if (value === undefined) lost += 1
      else sound.set(name, value)
    }
  }
  const entries = [...sound]
    .sort(([a], [b]) => (a < b ? -1 : 1))
    .map(([name, value]) => [Buffer.from(name, 'latin1'), value] as const)
  const generation = generationOf(sound, entries)
  const writer = new ByteWriter()
  const nodes = new Map<string, Buffer>()
  const isRemoved = (path: string): boolean => deleted.has(nodeKey(writer, generation, path).toString('latin1'))
  for (const [key, value] of entries) {
    if (key[0] !== Section.nodes || key.readUInt32BE(1) !== generation) continue
    const path = key.toString('utf8', KEY_PREFIX_BYTES)
    addDirectories(path, nodes, isRemoved, writer)
    nodes.set(path, value)
  }
  const decoded = Array.from(nodes, ([path, value]) => decodeNode(path, value))
  const marks = marksOf(sound.get(sectionKey(Section.marks, generation).toString('latin1')), decoded)
  const keys = decoded.filter(({ key, dir }) => !dir && key.startsWith('/')).length
  const { store, rows } = rebuild(nodes, marks, options, writer)
  return { store, rows, keys, lost, raftRows: entries.filter(([key]) => key[0] === Section.raft) }
}

/** Lays the whole batches of the ring over what LevelDB had, as far as they are newer. */
async function withRing(files: SalvagedFiles, folder: string): Promise<SalvagedFiles> {
  const bytes = await readFile(join(folder, RING_FILE)).catch((error: NodeJS.ErrnoException) => error)
  if (bytes instanceof Error) return bytes.code === 'ENOENT' ? files : { ...files, lost: files.lost + 1 }
  const countRow = files.rows.get(COUNT_KEY.toString('latin1'))
  const { batches, damagedAt } = readSectors(bytes, (countRow && countIn(countRow)) ?? 0)
  const rows = new Map(files.rows)
  for (const row of batches.flatMap((batch) => batch.rows)) {
    rows.set(row.key.toString('latin1'), row.type === 'put' ? row.value : undefined)
  }
  return { rows, lost: files.lost + damagedAt.length }
}

/** Rows of format 1 have no checksums; while they were getting them, only those up to a key had. */
function sealRule(rows: SalvagedRows): (key: Buffer) => boolean {
  const format = rows.get(FORMAT_KEY.toString('latin1'))
  const migrated = rows.get(MIGRATED_KEY.toString('latin1'))
  if (format?.length === 4 && format.readUInt32BE() === 1 && !rows.has(COUNT_KEY.toString('latin1'))) return () => false
  return (key) => migrated === undefined || key.compare(migrated) <= 0
}

type SalvagedRows = ReadonlyMap<string, Buffer | undefined>

/** The one that counts; where that row is lost, the newest that has marks. */
function generationOf(sound: ReadonlyMap<string, Buffer>, entries: readonly (readonly [Buffer, Buffer])[]): number {
  const row = sound.get(GENERATION_KEY.toString('latin1'))
  if (row !== undefined) return readGeneration(row)
  return entries.findLast(([key]) => key[0] === Section.marks)?.[0].readUInt32BE(1) ?? FIRST_GENERATION
}

/** Directories that were lost are made anew around what was in them; not those that were removed with all that was in them. */
function addDirectories(
  path: string,
  nodes: Map<string, Buffer>,
  isRemoved: (path: string) => boolean,
  writer: ByteWriter,
): void {
  // The two roots have no rows: `/` of the keys, and `0` of what the cluster notes itself.
  for (let end = path.indexOf('/', path.startsWith('/') ? 1 : 2); end !== -1; end = path.indexOf('/', end + 1)) {
    const parent = path.slice(0, end)
    if (nodes.has(parent) || isRemoved(parent)) continue
    nodes.set(parent, encodeNode(writer, makeDirectory(parent, 0, 0, 0, new Children())))
  }
}

/** The marks, or the least that they can have been. Nothing can be looked back to. */
function marksOf(row: Buffer | undefined, nodes: readonly Node[]): Marks {
  const marks = row === undefined ? zeroMarks() : decodeMarks(row)
  const storeIndex = nodes.reduce((highest, { modifiedIndex }) => Math.max(highest, modifiedIndex), marks.storeIndex)
  return { ...marks, storeIndex, clearedTo: storeIndex }
}

function rebuild(
  nodes: ReadonlyMap<string, Buffer>,
  marks: Marks,
  options: StoreOptions,
  writer: ByteWriter,
): Pick<Salvaged, 'store' | 'rows'> {
  const rebuilder = new Rebuilder(options, FIRST_GENERATION)
  const rows: Row[] = []
  const add = (key: Buffer, value: Buffer): void => {
    rebuilder.add(key, value)
    rows.push({ type: 'put', key, value })
  }
  add(sectionKey(Section.marks, FIRST_GENERATION), encodeMarks(writer, marks))
  for (const [path, value] of nodes) add(nodeKey(writer, FIRST_GENERATION, path), value)
  const store = rebuilder.finish()
  const orphans = new Set(rebuilder.orphans)
  return { store, rows: rows.filter(({ key }) => !orphans.has(key)) }
}
