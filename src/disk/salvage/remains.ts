/**
 * What can still be read of damaged data.
 *
 * Owns: finding it in the files of the present format: every row, block and record whose checksum is right. Changes nothing. Leaves to
 * others: older formats (`../formats/old-remains.ts`), making a state of it (`merge.ts`).
 */

import { join } from 'node:path'
import type { Entry } from '../../raft/types.ts'
import type { LogMetadata } from '../../replica/disk.ts'
import { type IndexStep, stepsIn } from '../../replica/saving/index-steps.ts'
import { TreeChecksum } from '../../store/checksums/tree-checksum.ts'
import type { Event } from '../../store/events/event.ts'
import { decodeNode, pathOfKey, Section, type StateMetadata } from '../../store/saving/rows.ts'
import type { Node } from '../../store/tree/node.ts'
import { Deadlines } from '../checkpoint/deadlines.ts'
import { folderOf, generationsIn, type Head } from '../checkpoint/head.ts'
import { unseal } from '../checkpoint/row-checksum.ts'
import { STORE_FOLDER } from '../data-directory.ts'
import { emptyIfDamaged } from '../errors.ts'
import type { Files } from '../files.ts'
import type { StoredBlock } from '../history/block.ts'
import { HistoryFiles } from '../history/history-files.ts'
import { salvageFiles } from '../leveldb/salvage.ts'
import { systemFiles } from '../system-files.ts'
import { readSegment, segmentPath, segmentsIn, WAL_FOLDER } from '../wal/record.ts'
import { withChanges } from '../wal/recover.ts'

export interface Remains {
  /** By their paths. Undefined: known to be deleted. */
  readonly nodes: ReadonlyMap<string, Node | undefined>
  /** They add up to the proof that was saved with them. */
  readonly hasAllNodes: boolean
  readonly marks: StateMetadata | undefined
  /** Past events, in any order. */
  readonly events: readonly Event[]
  /** In order, and maybe with holes. */
  readonly entries: readonly Entry[]
  /** By the indexes of entries, also of lost ones. Logs of format 3 may have none. */
  readonly steps: ReadonlyMap<number, IndexStep>
  readonly facts: Pick<LogMetadata, 'identity' | 'hardState' | 'isRefounded'>
  /** Blocks, records and rows that are not what was written, as far as they can be counted. */
  readonly lost: number
}

export async function readRemains(directory: string): Promise<Remains> {
  const files = systemFiles(directory, STORE_FOLDER)
  const { facts, entries, steps, holes } = await readLog(files)
  const generations = generationsIn(await files.list(''))
  // Later ones than that which counts were still being staged.
  const generation = generations.find((one) => one === facts.generation) ?? Math.min(...generations)
  const found =
    generations.length === 0 ? undefined : await salvageFiles(join(directory, STORE_FOLDER, folderOf(generation)))
  const history = new HistoryFiles(files, 0)
  const nodes = new Map<string, Node | undefined>()
  const events: Event[] = []
  const deadlines = new Deadlines()
  let head: Head | undefined
  let lost = holes + (found?.lost ?? 1)
  for (const [name, stored] of found?.rows ?? []) {
    const key = Buffer.from(name, 'latin1')
    const value = stored && unseal(key, stored)
    if (stored !== undefined && value === undefined) lost += 1
    else if (key[0] === Section.nodes) nodes.set(pathOfKey(key), value && decodeNode(pathOfKey(key), value))
    else if (value === undefined) continue
    else if (key[0] === Section.deadlines) deadlines.add(value)
    else if (key[0] === Section.marks) head = JSON.parse(value.toString()) as Head
    else for (const event of (await history.read(JSON.parse(value.toString()) as StoredBlock)) ?? []) events.push(event)
  }
  for (const [path, node] of nodes) nodes.set(path, node && deadlines.applyTo(node))
  const proof = new TreeChecksum()
  for (const node of nodes.values()) if (node !== undefined) proof.add(node)
  const hasAllNodes = head !== undefined && proof.equals(head.nodes)
  return { nodes, hasAllNodes, marks: head?.marks, events, entries, steps, facts, lost }
}

/** Adds entries in the order in which they were written. They replace those of the same index and later. */
export function addEntries(entries: Entry[], more: readonly Entry[]): void {
  const from = more[0]?.index ?? Number.POSITIVE_INFINITY
  entries.length = entries.findLastIndex(({ index }) => index < from) + 1
  for (const entry of more) entries.push(entry)
}

async function readLog(
  files: Files,
): Promise<Pick<Remains, 'entries' | 'steps'> & { facts: LogMetadata; holes: number }> {
  let facts: LogMetadata = {}
  const entries: Entry[] = []
  const steps = new Map<number, IndexStep>()
  let holes = 0
  let next: number | undefined
  let firstSegment = 0
  const records = []
  for (const segment of segmentsIn(await files.list(WAL_FOLDER))) {
    const contents = readSegment(await files.read(segmentPath(segment)).catch(emptyIfDamaged), segment.salt)
    for (const record of contents.records) records.push({ ...record, segment: segment.number })
    firstSegment = contents.records.at(-1)?.firstSegment ?? firstSegment
  }
  // Earlier segments are kept for their values. They may hold entries that a snapshot has made void.
  for (const record of records.filter(({ segment }) => segment >= firstSegment)) {
    if (next === undefined ? record.from > 0 : record.sequence !== next) holes += 1
    next = record.sequence + 1
    facts = withChanges(facts, record.facts)
    addEntries(entries, record.entries)
    for (const [index, step] of stepsIn(record.facts.steps ?? [])) steps.set(index, step)
  }
  const isCut = next === undefined || ((await files.readMark(WAL_FOLDER)) ?? 0) >= next
  return { facts, entries, steps, holes: holes + Number(isCut) }
}
