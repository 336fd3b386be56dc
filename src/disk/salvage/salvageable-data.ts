/**
 * Reads every row, block and log record with a valid checksum from a damaged storage in the current format. Modifies nothing.
 *
 * `../formats/old-salvage.ts` does the same for older formats, and `merge.ts` builds a state from the result.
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
import { type CheckpointHeader, generationFolder, generationsIn } from '../checkpoint/header.ts'
import { verifyRow } from '../checkpoint/row-checksum.ts'
import { STORE_FOLDER } from '../data-directory.ts'
import { emptyIfDamaged } from '../errors.ts'
import type { Files } from '../files.ts'
import type { StoredBlock } from '../history/block.ts'
import { HistoryFiles } from '../history/history-files.ts'
import { salvageFiles } from '../leveldb/salvage.ts'
import { systemFiles } from '../system-files.ts'
import { readSegment, segmentPath, segmentsIn, WAL_FOLDER } from '../wal/record.ts'
import { withChanges } from '../wal/recover.ts'

export interface SalvageableData {
  /** Nodes by path. The value is undefined for a node that is known to be deleted. */
  readonly nodes: ReadonlyMap<string, Node | undefined>
  /** The nodes match the count and checksum that were saved with them. */
  readonly hasAllNodes: boolean
  readonly stateMetadata: StateMetadata | undefined
  /** Past events, in any order. */
  readonly events: readonly Event[]
  /** In order, possibly with gaps. */
  readonly entries: readonly Entry[]
  /** The store indexes that each entry consumed, by log index, including lost entries. May be empty for logs of format 3. */
  readonly indexSteps: ReadonlyMap<number, IndexStep>
  readonly metadata: Pick<LogMetadata, 'identity' | 'hardState' | 'isRefounded'>
  /** The number of corrupt blocks, records and rows, as far as they can be counted. */
  readonly corruptCount: number
}

export async function readSalvageableData(directory: string): Promise<SalvageableData> {
  const files = systemFiles(directory, STORE_FOLDER)
  const { metadata, entries, indexSteps, gaps } = await readLog(files)
  const generations = generationsIn(await files.list(''))
  // Generations after the current one were still being staged.
  const generation = generations.find((one) => one === metadata.generation) ?? Math.min(...generations)
  const found =
    generations.length === 0
      ? undefined
      : await salvageFiles(join(directory, STORE_FOLDER, generationFolder(generation)))
  const history = new HistoryFiles(files, 0)
  const nodes = new Map<string, Node | undefined>()
  const events: Event[] = []
  const deadlines = new Deadlines()
  let header: CheckpointHeader | undefined
  let corruptCount = gaps + (found?.corruptCount ?? 1)
  for (const [name, stored] of found?.rows ?? []) {
    const key = Buffer.from(name, 'latin1')
    const value = stored && verifyRow(key, stored)
    if (stored !== undefined && value === undefined) corruptCount += 1
    else if (key[0] === Section.nodes) nodes.set(pathOfKey(key), value && decodeNode(pathOfKey(key), value))
    else if (value === undefined) continue
    else if (key[0] === Section.deadlines) deadlines.add(value)
    else if (key[0] === Section.stateMeta) header = JSON.parse(value.toString()) as CheckpointHeader
    else for (const event of (await history.read(JSON.parse(value.toString()) as StoredBlock)) ?? []) events.push(event)
  }
  for (const [path, node] of nodes) nodes.set(path, node && deadlines.applyTo(node))
  const treeChecksum = new TreeChecksum()
  for (const node of nodes.values()) if (node !== undefined) treeChecksum.add(node)
  const hasAllNodes = header !== undefined && treeChecksum.equals(header.nodes)
  return { nodes, hasAllNodes, stateMetadata: header?.marks, events, entries, indexSteps, metadata, corruptCount }
}

/** Appends entries in the order in which they were written. They replace existing entries from their first index on. */
export function addEntries(entries: Entry[], more: readonly Entry[]): void {
  const from = more[0]?.index ?? Number.POSITIVE_INFINITY
  entries.length = entries.findLastIndex(({ index }) => index < from) + 1
  for (const entry of more) entries.push(entry)
}

async function readLog(
  files: Files,
): Promise<Pick<SalvageableData, 'entries' | 'indexSteps'> & { metadata: LogMetadata; gaps: number }> {
  let metadata: LogMetadata = {}
  const entries: Entry[] = []
  const indexSteps = new Map<number, IndexStep>()
  let gaps = 0
  let next: number | undefined
  let firstSegment = 0
  const records = []
  for (const segment of segmentsIn(await files.list(WAL_FOLDER))) {
    const contents = readSegment(await files.read(segmentPath(segment)).catch(emptyIfDamaged), segment.salt)
    for (const record of contents.records) records.push({ ...record, segment: segment.number })
    firstSegment = contents.records.at(-1)?.firstSegment ?? firstSegment
  }
  // Earlier segments are kept only for their values. They may hold entries that a snapshot has superseded.
  for (const record of records.filter(({ segment }) => segment >= firstSegment)) {
    if (next === undefined ? record.from > 0 : record.sequence !== next) gaps += 1
    next = record.sequence + 1
    metadata = withChanges(metadata, record.metadata)
    addEntries(entries, record.entries)
    for (const [index, step] of stepsIn(record.metadata.steps ?? [])) indexSteps.set(index, step)
  }
  const isTruncated = next === undefined || ((await files.readSyncMark(WAL_FOLDER)) ?? 0) >= next
  return { metadata, entries, indexSteps, gaps: gaps + Number(isTruncated) }
}
