/**
 * A member whose disk changed what was written serves everything that it acknowledged, or nothing.
 *
 * `DAMAGE_CASES=1000` runs more cases than usual, `DAMAGE_SEED=n` one alone: a failure names it.
 */
import { cp, rm } from 'node:fs/promises'
import { join } from 'node:path'
import { afterAll, expect, test } from 'vitest'
import { Database } from '../../src/disk/database.ts'
import { restoreStore } from '../../src/disk/load-store.ts'
import { StoreError } from '../../src/store/errors.ts'
import { allRows, damage, type Life, seeded, type Written, writeLives } from '../support/data-damage.ts'
import { makeScratchDir } from '../support/scratch.ts'

const CASES = Number(process.env['DAMAGE_CASES'] ?? 100)
const ONE = process.env['DAMAGE_SEED']
const BASE = ONE === undefined ? Math.floor(Math.random() * 2 ** 31) : Number(ONE)

const LIVES: Readonly<Record<string, readonly Life[]>> = {
  'a young database, all in its ring': [{ writes: 40, valueBytes: 300 }],
  'a database with tables and a journal': [
    { writes: 60, valueBytes: 300 },
    { writes: 60, valueBytes: 300 },
    { writes: 30, valueBytes: 300 },
  ],
  'a database that has gone round its ring': [{ writes: 400, valueBytes: 300 }],
  'large values, in several journals and pieces': [{ writes: 40, valueBytes: 150_000 }],
}

const scratch = await makeScratchDir()
afterAll(() => rm(scratch, { recursive: true, force: true }))

/** What a start comes to: the file that is to blame; undefined when everything is served. */
async function start(directory: string, written: Written): Promise<string | undefined> {
  let disk: Database | undefined
  try {
    disk = await Database.open(directory)
    const { stateMachine } = await restoreStore(disk)
    expect(stateMachine.digest()).toBe(written.digest)
    expect((await allRows(disk)) === written.rows, 'all rows are there').toBe(true)
    return undefined
  } catch (error) {
    if (!(error instanceof StoreError)) throw error
    expect(error.code).toBe('MUSTER_DATA_DAMAGED')
    expect(error.damage?.file).toMatch(/^db/)
    return error.damage?.file
  } finally {
    await disk?.close()
  }
}

for (const [at, [name, lives]] of Object.entries(LIVES).entries()) {
  test(`${name}: it is served whole, or refused with the file that is to blame`, {
    timeout: 60_000 + CASES * 5_000,
  }, async () => {
    const written = await writeLives(join(scratch, `of-${at}`), lives, seeded(BASE))
    const sound = join(scratch, 'sound')
    await cp(written.directory, sound, { recursive: true })
    expect(await start(sound, written)).toBeUndefined()
    await rm(sound, { recursive: true })
    const refused = new Map<string, number>()
    const cases = ONE === undefined ? Math.ceil(CASES * (at === 3 ? 0.1 : 0.3)) : 1
    for (let seed = BASE; seed < BASE + cases; seed += 1) {
      const directory = join(scratch, 'case')
      await cp(written.directory, directory, { recursive: true })
      const what = await damage(join(directory, 'db'), seeded(seed))
      const file = await start(directory, written).catch((error: unknown) => {
        throw new Error(`DAMAGE_SEED=${seed}: ${what}`, { cause: error })
      })
      refused.set(file ?? 'served', (refused.get(file ?? 'served') ?? 0) + 1)
      await rm(directory, { recursive: true })
    }
    console.log(name, Object.fromEntries(refused))
  })
}
