/**
 * The files that hold past events.
 *
 * Owns: appending blocks, and reading one back with its values. The files have no order of their own and need no recovery: a block counts
 * once a checkpoint names its place and its checksum. Leaves to others: the bytes (`block.ts`), which blocks are wanted (`../storage.ts`).
 */
import { crc32 } from 'node:zlib'
import { decodeCommand } from '../../store/commands/command-codec.ts'
import type { Event } from '../../store/events/event.ts'
import type { LostEvents } from '../../store/ports.ts'
import { isDamage } from '../errors.ts'
import type { AppendFile, Files } from '../files.ts'
import type { EntryPlace } from '../wal/log.ts'
import { segmentPath } from '../wal/record.ts'
import { decodeBlock, firstOf, lastOf, type StoredBlock, withValues } from './block.ts'

const FOLDER = 'history'

/** A block that has no place yet. */
export interface NewBlock extends Pick<StoredBlock, 'runs' | 'bytes' | 'segments' | 'kept'> {
  readonly content: Buffer
}

export class HistoryFiles {
  readonly #files: Files
  readonly #fileBytes: number
  /** Each process begins a file of its own. */
  #tail: { readonly number: number; readonly file: AppendFile; length: number } | undefined

  /** @param fileBytes A file ends with the blocks that reach this. */
  constructor(files: Files, fileBytes: number) {
    this.#files = files
    this.#fileBytes = fileBytes
  }

  /** One call at a time. The blocks are synced when it resolves. */
  async append(blocks: readonly NewBlock[]): Promise<readonly StoredBlock[]> {
    if (blocks.length === 0) return []
    if (this.#tail !== undefined && this.#tail.length >= this.#fileBytes) await this.close()
    if (this.#tail === undefined) {
      const number = Math.max(0, ...(await this.#numbers())) + 1
      this.#tail = { number, file: await this.#files.openToAppend(pathOf(number), 0), length: 0 }
    }
    const tail = this.#tail
    await tail.file.append(Buffer.concat(blocks.map(({ content }) => content)))
    return blocks.map(({ content, ...block }) => {
      const from = tail.length
      tail.length += content.length
      return { ...block, file: tail.number, from, length: content.length, checksum: crc32(content) }
    })
  }

  /** The events from that index on, of the first block that has any. */
  async readFrom(blocks: readonly StoredBlock[], fromIndex: number): Promise<readonly Event[] | LostEvents> {
    const block = blocks.find((one) => lastOf(one) >= fromIndex)
    if (block === undefined) return []
    return (await this.read(block))?.filter(({ index }) => index >= fromIndex) ?? { lostTo: lastOf(block) }
  }

  /** The events before that index, of the last block that has any. None if it is damaged. */
  async readBefore(blocks: readonly StoredBlock[], before: number): Promise<readonly Event[]> {
    const block = blocks.findLast((one) => firstOf(one) < before)
    const events = block && (await this.read(block))
    return events?.filter(({ index }) => index < before) ?? []
  }

  /** Undefined: the block, or a value that it refers to, is damaged or gone. */
  async read(block: StoredBlock): Promise<readonly Event[] | undefined> {
    try {
      const [content] = await this.#files.readRanges(pathOf(block.file), [block])
      if (content === undefined || crc32(content) !== block.checksum) return undefined
      const { events, referrals } = decodeBlock(content)
      const values = await this.#readValues(
        referrals.flatMap(({ value, prevValue }) => [value ?? [], prevValue ?? []].flat()),
      )
      return values && events.map((event, at) => withValues(event, referrals[at], (place) => values.get(place) ?? ''))
    } catch (error) {
      if (isDamage(error)) return undefined
      throw error
    }
  }

  /** Deletes the files in which none of these blocks lies. */
  async keepOnly(blocks: readonly StoredBlock[]): Promise<void> {
    const wanted = new Set([this.#tail?.number, ...blocks.map(({ file }) => file)])
    for (const number of await this.#numbers()) if (!wanted.has(number)) await this.#files.remove(pathOf(number))
  }

  /** The next blocks begin another file. */
  async close(): Promise<void> {
    const tail = this.#tail
    this.#tail = undefined
    await tail?.file.close()
  }

  async #numbers(): Promise<readonly number[]> {
    const names = await this.#files.list(FOLDER)
    return names.filter((name) => /^\d+\.events$/.test(name)).map((name) => Number.parseInt(name, 10))
  }

  async #readValues(places: readonly EntryPlace[]): Promise<ReadonlyMap<EntryPlace, string> | undefined> {
    const values = new Map<EntryPlace, string>()
    for (const [path, ofSegment] of Map.groupBy(places, ({ segment }) => segmentPath(segment))) {
      const pieces = await this.#files.readRanges(path, ofSegment)
      for (const [at, place] of ofSegment.entries()) {
        const data = pieces[at] as Buffer
        const command = crc32(data) === place.checksum ? decodeCommand(data) : undefined
        if (command === undefined || !('value' in command)) return undefined
        values.set(place, command.value)
      }
    }
    return values
  }
}

function pathOf(number: number): string {
  return `${FOLDER}/${String(number).padStart(8, '0')}.events`
}
