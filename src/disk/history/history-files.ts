/**
 * Appends blocks of past events to the history files, and reads them back with their values.
 *
 * The files have no order of their own and need no recovery: a block is valid once a checkpoint records its location and checksum. The
 * block format is in `block.ts`.
 */
import { crc32 } from 'node:zlib'
import { decodeCommand } from '../../store/commands/command-codec.ts'
import type { Event } from '../../store/events/event.ts'
import type { LostEvents } from '../../store/ports.ts'
import { isDamage } from '../errors.ts'
import type { AppendFile, Files } from '../files.ts'
import type { EntryLocation } from '../wal/log.ts'
import { segmentPath } from '../wal/record.ts'
import { decodeBlock, firstIndexOf, lastIndexOf, type StoredBlock, withValues } from './block.ts'

const FOLDER = 'history'

/** A block that has not been written yet. */
export interface NewBlock extends Pick<StoredBlock, 'runs' | 'bytes' | 'segments' | 'kept'> {
  readonly content: Buffer
}

export class HistoryFiles {
  readonly #files: Files
  readonly #fileBytes: number
  /** The file being appended to. Each process starts a new file. */
  #tail: { readonly number: number; readonly file: AppendFile; length: number } | undefined

  /** @param fileBytes A new file is started once the current one reaches this size. */
  constructor(files: Files, fileBytes: number) {
    this.#files = files
    this.#fileBytes = fileBytes
  }

  /** Calls must not overlap. The blocks are synced when the promise resolves. */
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

  /** Returns the events at or after `fromIndex`, from the first block that has any. */
  async readFrom(blocks: readonly StoredBlock[], fromIndex: number): Promise<readonly Event[] | LostEvents> {
    const block = blocks.find((one) => lastIndexOf(one) >= fromIndex)
    if (block === undefined) return []
    return (await this.read(block))?.filter(({ index }) => index >= fromIndex) ?? { lostUpToIndex: lastIndexOf(block) }
  }

  /** Returns the events before the index `before`, from the last block that has any. Returns no events if that block is damaged. */
  async readBefore(blocks: readonly StoredBlock[], before: number): Promise<readonly Event[]> {
    const block = blocks.findLast((one) => firstIndexOf(one) < before)
    const events = block && (await this.read(block))
    return events?.filter(({ index }) => index < before) ?? []
  }

  /** Returns undefined if the block, or a value that it refers to, is damaged or missing. */
  async read(block: StoredBlock): Promise<readonly Event[] | undefined> {
    try {
      const [content] = await this.#files.readRanges(pathOf(block.file), [block])
      if (content === undefined || crc32(content) !== block.checksum) return undefined
      const { events, valueRefs } = decodeBlock(content)
      const values = await this.#readValues(
        valueRefs.flatMap(({ value, prevValue }) => [value ?? [], prevValue ?? []].flat()),
      )
      return (
        values && events.map((event, at) => withValues(event, valueRefs[at], (location) => values.get(location) ?? ''))
      )
    } catch (error) {
      if (isDamage(error)) return undefined
      throw error
    }
  }

  /** Deletes the files that contain none of these blocks. */
  async keepOnly(blocks: readonly StoredBlock[]): Promise<void> {
    const wanted = new Set([this.#tail?.number, ...blocks.map(({ file }) => file)])
    for (const number of await this.#numbers()) if (!wanted.has(number)) await this.#files.remove(pathOf(number))
  }

  /** Closes the current file, so that the next append starts a new one. */
  async close(): Promise<void> {
    const tail = this.#tail
    this.#tail = undefined
    await tail?.file.close()
  }

  async #numbers(): Promise<readonly number[]> {
    const names = await this.#files.list(FOLDER)
    return names.filter((name) => /^\d+\.events$/.test(name)).map((name) => Number.parseInt(name, 10))
  }

  async #readValues(locations: readonly EntryLocation[]): Promise<ReadonlyMap<EntryLocation, string> | undefined> {
    const values = new Map<EntryLocation, string>()
    for (const [path, ofSegment] of Map.groupBy(locations, ({ segment }) => segmentPath(segment))) {
      const buffers = await this.#files.readRanges(path, ofSegment)
      for (const [at, location] of ofSegment.entries()) {
        const data = buffers[at] as Buffer
        const command = crc32(data) === location.checksum ? decodeCommand(data) : undefined
        if (command === undefined || !('value' in command)) return undefined
        values.set(location, command.value)
      }
    }
    return values
  }
}

function pathOf(number: number): string {
  return `${FOLDER}/${String(number).padStart(8, '0')}.events`
}
