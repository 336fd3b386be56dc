/**
 * Corrupts the files of a data directory as faulty disks, crashes and partial restores do.
 *
 * Defines the kinds of files and of corruption, and picks them from a seed. Files are changed in place, so a member that has them open is
 * affected too. The caller chooses the directory and checks the result.
 */
import { createHash } from 'node:crypto'
import { open, readdir, readFile, rm, stat, truncate } from 'node:fs/promises'
import { join } from 'node:path'

const SECTOR_BYTES = 512

/** By their paths from the data directory on. What was put aside as damaged is of no kind. */
const FILES = {
  note: /^cluster\.json$/,
  'lock database': /^db\/[^/]+$/,
  mark: /^db\/store\/wal\/SYNCED$/,
  segment: /^db\/store\/wal\/.*\.wal$/,
  'last segment': /^db\/store\/wal\/.*\.wal$/,
  history: /^db\/store\/history\/\d+\.events$/,
  current: /^db\/store\/keys-\d+\/CURRENT$/,
  manifest: /^db\/store\/keys-\d+\/MANIFEST-\d+$/,
  journal: /^db\/store\/keys-\d+\/\d+\.log$/,
  table: /^db\/store\/keys-\d+\/\d+\.ldb$/,
  diary: /^db\/store\/keys-\d+\/(LOCK|LOG|LOG\.old)$/,
} as const

export type FileKind = keyof typeof FILES
export const FILE_KINDS = Object.keys(FILES) as readonly FileKind[]
export const HARMS = ['bit', 'sector', 'cut', 'missing', 'two bits'] as const

export interface Aim {
  /** Where there is no such file, another kind is drawn. */
  readonly kind?: FileKind | undefined
  readonly harm?: (typeof HARMS)[number] | undefined
}

/** Paths from `dataDir` on, in order, of the files that hold any bytes. */
export async function filesOf(dataDir: string, kind?: FileKind): Promise<readonly string[]> {
  const files: string[] = []
  for (const name of (await readdir(dataDir, { recursive: true })).sort()) {
    const found = kind === undefined || FILES[kind].test(name) ? await stat(join(dataDir, name)) : undefined
    if (found?.isFile() && found.size > 0) files.push(name)
  }
  return kind === 'last segment' ? files.slice(-1) : files
}

/** The files of the storage, each with a sum of its bytes. */
export async function fingerprint(dataDir: string): Promise<readonly string[]> {
  const store = join(dataDir, 'db', 'store')
  const sum = async (name: string): Promise<string> =>
    createHash('sha256')
      .update(await readFile(join(store, name)))
      .digest('hex')
  return Promise.all((await filesOf(store)).map(async (name) => `${name} ${await sum(name)}`))
}

/** Damages files of a data directory, and tells what it did. */
export async function damageAtRandom(dataDir: string, random: () => number, aim: Aim = {}): Promise<string> {
  try {
    return await damageOnce(dataDir, random, aim)
  } catch (error) {
    // A running member has deleted the file meanwhile.
    if ((error as NodeJS.ErrnoException).code === 'ENOENT') return damageAtRandom(dataDir, random, aim)
    throw error
  }
}

async function damageOnce(dataDir: string, random: () => number, aim: Aim): Promise<string> {
  const below = (end: number): number => Math.floor(random() * end)
  const pick = <T>(list: readonly T[]): T => list[below(list.length)] as T
  let files = await filesOf(dataDir, aim.kind ?? pick(FILE_KINDS))
  while (files.length === 0) files = await filesOf(dataDir, pick(FILE_KINDS))
  const name = pick(files)
  const path = join(dataDir, name)
  const { size } = await stat(path)
  const at = below(size)
  const harm = aim.harm ?? pick(HARMS)
  if (harm === 'missing') {
    await rm(path)
    return `${name} is missing`
  }
  if (harm === 'cut') {
    // Half of the cuts are where a record of the log may end.
    const left = random() < 0.5 ? at : at - (at % SECTOR_BYTES)
    await truncate(path, left)
    return `${name} is cut from ${size} to ${left}`
  }
  if (harm === 'sector') {
    const from = at - (at % SECTOR_BYTES)
    await change(path, from, SECTOR_BYTES, (bytes) => bytes.fill(0))
    return `${name} has zeros in the sector at ${from} of ${size}`
  }
  const bit = below(8)
  await flipBit(path, at, bit)
  const first = `${name} byte ${at} of ${size} bit ${bit}`
  return harm === 'bit' ? first : `${first}, ${await damageAtRandom(dataDir, random, { harm: 'bit' })}`
}

export function flipBit(path: string, at: number, bit = 0): Promise<void> {
  return change(path, at, 1, (bytes) => bytes.fill((bytes[0] as number) ^ (1 << bit)))
}

/** Changes one bit of `text` in the last file of that kind that holds it. @returns the path of the file. */
export async function flipIn(dataDir: string, kind: FileKind, text: string): Promise<string> {
  for (const name of (await filesOf(dataDir, kind)).toReversed()) {
    const path = join(dataDir, name)
    const at = (await readFile(path)).indexOf(text)
    if (at === -1) continue
    await flipBit(path, at)
    return path
  }
  throw new Error(`no ${kind} in ${dataDir} holds ${text}`)
}

async function change(path: string, from: number, length: number, how: (bytes: Buffer) => Buffer): Promise<void> {
  await using file = await open(path, 'r+')
  const { buffer, bytesRead } = await file.read(Buffer.alloc(length), 0, length, from)
  await file.write(how(buffer), 0, bytesRead, from)
}
