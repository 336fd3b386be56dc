/**
 * LevelDB's MANIFEST: which tables make up the database, and from which journal on the rest is to be read.
 *
 * Owns: adding up its edits. Leaves to others: taking the file apart (`log-file.ts`), comparing it with what is there
 * (`verify.ts`).
 */
import { FieldError, FieldReader } from './fields.ts'

/** What the edits of a MANIFEST add up to. */
export interface Manifest {
  /** The first journal that is still needed. */
  readonly logNumber: number
  /** Of the last row that was written when the last edit was made. */
  readonly lastSequence: number
  /** Sizes of the tables, by their numbers. */
  readonly tables: ReadonlyMap<number, number>
  /** Where they stand, by their numbers. */
  readonly places: ReadonlyMap<number, TablePlace>
}

export interface TablePlace {
  /** Tables of level 0 overlap; those of a deeper one follow each other. */
  readonly level: number
  /** The least key, with the number and kind of its row. */
  readonly least: Buffer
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

/** @throws FieldError when an edit makes no sense, or what every MANIFEST says is missing. */
export function readManifest(edits: readonly Buffer[]): Manifest {
  let logNumber: number | undefined
  let lastSequence: number | undefined
  const tables = new Map<number, number>()
  const places = new Map<number, TablePlace>()
  for (const edit of edits) {
    const fields = new FieldReader(edit)
    while (fields.at < edit.length) {
      const tag = fields.number()
      switch (tag) {
        case Tag.comparator:
          fields.string()
          break
        case Tag.logNumber:
          logNumber = fields.number()
          break
        case Tag.lastSequence:
          lastSequence = fields.number()
          break
        case Tag.nextFileNumber:
        case Tag.prevLogNumber:
          fields.number()
          break
        case Tag.compactPointer:
          fields.number()
          fields.string()
          break
        case Tag.deletedFile:
          fields.number()
          // A table that moves to another level is named again behind this.
          tables.delete(fields.number())
          break
        case Tag.newFile: {
          const level = fields.number()
          const number = fields.number()
          tables.set(number, fields.number())
          places.set(number, { level, least: fields.string() })
          // The greatest key.
          fields.string()
          break
        }
        default:
          throw new FieldError(`it holds an edit of an unknown kind ${tag}`)
      }
    }
  }
  if (logNumber === undefined || lastSequence === undefined) throw new FieldError('it is cut short')
  return { logNumber, lastSequence, tables, places }
}
