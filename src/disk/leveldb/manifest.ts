/**
 * Replays the edits in LevelDB's MANIFEST, to find the live tables and the first journal that is still needed.
 *
 * The record format is in `log-file.ts`, and `verify.ts` compares the result with the files.
 */
import { FieldError, FieldReader } from './fields.ts'

/** The state after all edits of a MANIFEST. */
export interface Manifest {
  /** The first journal that is still needed. */
  readonly logNumber: number
  /** The sequence number of the last row written before the last edit. */
  readonly lastSequence: number
  /** Table sizes by file number. */
  readonly tables: ReadonlyMap<number, number>
  /** Each table's level and smallest key, by file number. */
  readonly positions: ReadonlyMap<number, TablePosition>
}

export interface TablePosition {
  /** Tables in level 0 may overlap. Tables in a deeper level do not. */
  readonly level: number
  /** An internal key, which includes the sequence number and type. */
  readonly smallestKey: Buffer
}

const Tag = {
  comparator: 1,
  logNumber: 2,
  nextFileNumber: 3,
  lastSequence: 4,
  compactPointer: 5,
  deletedFile: 6,
  newFile: 7,
  prevLogNumber: 9,
} as const

/** @throws FieldError if an edit is invalid or a required field is missing. */
export function readManifest(edits: readonly Buffer[]): Manifest {
  let logNumber: number | undefined
  let lastSequence: number | undefined
  const tables = new Map<number, number>()
  const positions = new Map<number, TablePosition>()
  for (const edit of edits) {
    const fields = new FieldReader(edit)
    while (fields.at < edit.length) {
      const tag = fields.varint()
      switch (tag) {
        case Tag.comparator:
          fields.lengthPrefixed()
          break
        case Tag.logNumber:
          logNumber = fields.varint()
          break
        case Tag.lastSequence:
          lastSequence = fields.varint()
          break
        case Tag.nextFileNumber:
        case Tag.prevLogNumber:
          fields.varint()
          break
        case Tag.compactPointer:
          fields.varint()
          fields.lengthPrefixed()
          break
        case Tag.deletedFile:
          fields.varint()
          // A table that moves to another level is added again after this.
          tables.delete(fields.varint())
          break
        case Tag.newFile: {
          const level = fields.varint()
          const number = fields.varint()
          tables.set(number, fields.varint())
          positions.set(number, { level, smallestKey: fields.lengthPrefixed() })
          // The largest key.
          fields.lengthPrefixed()
          break
        }
        default:
          throw new FieldError(`it holds an edit of an unknown kind ${tag}`)
      }
    }
  }
  if (logNumber === undefined || lastSequence === undefined) throw new FieldError('it is cut short')
  return { logNumber, lastSequence, tables, positions }
}
