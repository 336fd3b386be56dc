/**
 * Data directories as a killed member leaves them, and what a bad disk does to them.
 *
 * Owns: making one with everything in it that a store writes, copying it, single faults chosen by a seed. Leaves to others: what a start on it
 * should come to.
 */
import { cp, readdir, readFile, rm, stat, truncate, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { Database } from '../../src/disk/database.ts'
import { readMark } from '../../src/disk/sync-mark.ts'
import type { DiskEntry } from '../../src/store/ports.ts'
import { keyAfter, type Row } from '../../src/store/rows.ts'
import { eventually } from './eventually.ts'
import { command, StoreRig } from './store-rig.ts'

/** Numbers from 0 up to, but not including, 1, that a seed decides. */
export type Random = () => number

export function seeded(seed: number): Random {
  let state = seed >>> 0
  return () => {
    state = (state + 0x6d2b79f5) >>> 0
    let mixed = Math.imul(state ^ (state >>> 15), state | 1)
    mixed ^= mixed + Math.imul(mixed ^ (mixed >>> 7), mixed | 61)
    return ((mixed ^ (mixed >>> 14)) >>> 0) / 2 ** 32
  }
}

export function below(random: Random, end: number): number {
  return Math.floor(random() * end)
}

export interface Written {
  /** As the kill left it. To be copied, not opened. */
  readonly directory: string
  /** Everything that was acknowledged. */
  readonly rows: string
  readonly digest: string
}

export interface Life {
  /** Synced writes, each of a few keys. */
  readonly writes: number
  readonly valueBytes: number
}

/** Lives one life after the other in `directory`, each ended by a kill, and keeps a copy of the files as the last one left them. */
export async function writeLives(directory: string, lives: readonly Life[], random: Random): Promise<Written> {
  const rig = new StoreRig()
  let at = 0
  for (const [life, { writes, valueBytes }] of lives.entries()) {
    const disk = await Database.open(directory)
    for (let write = 0; write < writes; write += 1) {
      const value = String.fromCharCode(97 + below(random, 26)).repeat(1 + below(random, valueBytes))
      rig.do(command.set(`/keys/${below(random, 200)}`, value))
      rig.do(command.post('/queue', value.slice(0, 20)))
      const log: Row = {
        type: 'put',
        key: Buffer.from(`rp${String(at++).padStart(6, '0')}`),
        value: Buffer.from(value),
      }
      await disk.write([...rig.store.drainRows(), log], true)
    }
    const rows = await allRows(disk)
    if (life < lives.length - 1) {
      await disk.close()
      continue
    }
    // Nobody waits for the mark. Once it is there, the files are what a kill leaves.
    const folder = join(directory, 'db')
    let count = -1
    await eventually('a mark that stands still', async () => {
      const before = count
      count = (await readMark(folder))?.count ?? -1
      return before === count
    })
    const copy = `${directory}.killed`
    await cp(directory, copy, { recursive: true })
    await disk.close()
    return { directory: copy, rows, digest: rig.store.digest() }
  }
  throw new RangeError('at least one life')
}

/** Every row that a disk shows, as one text. */
export async function allRows(disk: Database): Promise<string> {
  const view = disk.view()
  const found: DiskEntry[] = []
  try {
    for (let from: Buffer = Buffer.from('g'); ; ) {
      const entries = await view.entries(from, Buffer.from([0xff]), { limit: 1000 })
      const last = entries.at(-1)
      if (last === undefined) break
      found.push(...entries)
      from = keyAfter(last[0])
    }
  } finally {
    await view.close()
  }
  return found.map(([key, value]) => `${key.toString('latin1')}=${value.toString('latin1')}`).join('\n')
}

/** Does what a bad disk, or a bad copy, may do to the files in `folder`. @returns it in words. */
export async function damage(folder: string, random: Random): Promise<string> {
  const names = (await readdir(folder)).sort()
  const pick = (): string => join(folder, names[below(random, names.length)] as string)
  const path = pick()
  const kind = random()
  if (kind < 0.1) {
    await rm(path)
    return `removed ${path}`
  }
  if (kind < 0.25) {
    const { size } = await stat(path)
    const left = below(random, size + 1)
    await truncate(path, left)
    return `cut ${path} from ${size} to ${left}`
  }
  const first = await flip(path, random)
  return kind < 0.75 ? first : `${first}, ${await flip(random() < 0.5 ? path : pick(), random)}`
}

async function flip(path: string, random: Random): Promise<string> {
  const bytes = await readFile(path)
  if (bytes.length === 0) return `nothing in ${path}`
  const at = below(random, bytes.length)
  const bit = below(random, 8)
  bytes[at] = (bytes[at] as number) ^ (1 << bit)
  await writeFile(path, bytes)
  return `changed bit ${bit} of byte ${at} in ${path}`
}
