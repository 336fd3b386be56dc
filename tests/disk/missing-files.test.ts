/** Files that are gone, cut or older than the others, each of which looks sound by itself: nothing is founded over what is left. */
import { cp, mkdir, readdir, readFile, rename, rm, stat, truncate, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { Level } from 'level'
import { expect, onTestFinished, test } from 'vitest'
import { Database } from '../../src/disk/database.ts'
import { diskFailed, openFailed } from '../../src/disk/errors.ts'
import { readLogFile } from '../../src/disk/leveldb/log-file.ts'
import { readMark } from '../../src/disk/sync-mark.ts'
import type { Row } from '../../src/store/rows.ts'
import { eventually } from '../support/eventually.ts'
import { scratchDir } from '../support/scratch.ts'

function put(key: string, value: string): Row {
  return { type: 'put', key: Buffer.from(key), value: Buffer.from(value) }
}

/** The folder of a database with a table and a journal, as a kill leaves it; and its state some writes earlier. */
async function killed(): Promise<{ readonly directory: string; readonly folder: string; readonly earlier: string }> {
  const live = await scratchDir()
  const first = await Database.open(live)
  await first.write([put('x-old', '1')], true)
  await first.close()
  const disk = await Database.open(live)
  onTestFinished(() => disk.close())
  const copy = async (count: number): Promise<string> => {
    await eventually('the mark', async () => (await readMark(join(live, 'db')))?.count === count)
    const directory = await scratchDir()
    await cp(live, directory, { recursive: true })
    // It would make up for what the journal lacks.
    await rm(join(directory, 'db', 'RING'), { force: true })
    return directory
  }
  const write = async (key: string): Promise<void> => {
    await disk.write([put(key, 'v'.repeat(100))], true)
    // A read makes LevelDB take the write.
    await disk.get(Buffer.from(key))
  }
  for (let at = 0; at < 3; at += 1) await write(`x${at}`)
  const earlier = await copy(4)
  for (let at = 3; at < 6; at += 1) await write(`x${at}`)
  const directory = await copy(7)
  return { directory, folder: join(directory, 'db'), earlier: join(earlier, 'db') }
}

async function only(folder: string, kind: RegExp): Promise<string> {
  const names = (await readdir(folder)).filter((name) => kind.test(name))
  expect(names).toHaveLength(1)
  return names[0] ?? ''
}

interface Files {
  readonly folder: string
  readonly earlier: string
  readonly journal: string
  readonly table: string
}

const FAULTS: Readonly<Record<string, readonly [(files: Files) => Promise<void>, RegExp]>> = {
  'a journal that is gone': [({ folder, journal }) => rm(join(folder, journal)), /\.log: it is missing/],
  'an empty journal': [({ folder, journal }) => truncate(join(folder, journal)), /ends with write 1, and write 7 was/],
  'a journal cut between two records': [
    async ({ folder, journal }) => {
      const path = join(folder, journal)
      const { size } = await stat(path)
      // All records are of one size here.
      const { records } = readLogFile(await readFile(path))
      await truncate(path, (size / records.length) * (records.length - 1))
    },
    /ends with write 6, and write 7 was on the disk/,
  ],
  'a changed record of the journal': [
    async ({ folder, journal }) => {
      const bytes = await readFile(join(folder, journal))
      await writeFile(join(folder, journal), bytes.fill('w', 50, 51))
    },
    /\.log: the record at byte 0 is not what was written/,
  ],
  'an older copy of the journal': [
    ({ folder, earlier, journal }) => cp(join(earlier, journal), join(folder, journal)),
    /ends with write 4, and write 7 was on the disk/,
  ],
  'a MANIFEST that is gone': [
    async ({ folder }) => rm(join(folder, await only(folder, /^MANIFEST/))),
    /db\/MANIFEST-\d+: it is missing/,
  ],
  ...Object.fromEntries(
    [/^MANIFEST/, /^CURRENT$/, /^SYNCED$/, /\.log$/].map((kind) => [
      `a folder in place of ${kind.source}`,
      [
        async ({ folder }: Files) => {
          const path = join(folder, await only(folder, kind))
          await rm(path)
          await mkdir(path)
        },
        /: it is a folder/,
      ] as const,
    ]),
  ),
  'a table that is gone': [({ folder, table }) => rm(join(folder, table)), /\.ldb: it is missing/],
  'no mark': [({ folder }) => rm(join(folder, 'SYNCED')), /SYNCED: it is missing or damaged/],
  'a mark cut to nothing': [({ folder }) => truncate(join(folder, 'SYNCED')), /SYNCED: it is missing or damaged/],
  'nothing but the mark': [
    async ({ folder }) => {
      for (const name of await readdir(folder)) if (name !== 'SYNCED') await rm(join(folder, name))
    },
    /ends with write 0, and write 7 was on the disk/,
  ],
  'no list of the files, and no table': [
    async ({ folder, table }) => {
      for (const name of await readdir(folder)) if (/^(CURRENT|MANIFEST)/.test(name)) await rm(join(folder, name))
      await rm(join(folder, table))
    },
    /CURRENT: it is missing, and there is no MANIFEST/,
  ],
}

test.each(Object.entries(FAULTS))('%s is damage at every start, and nothing is deleted', async (_, [break_, says]) => {
  const { directory, folder, earlier } = await killed()
  const journal = await only(folder, /\.log$/)
  const table = await only(folder, /\.ldb$/)
  await break_({ folder, earlier, journal, table })
  const bytesBefore = await sizeOf(folder)
  for (let start = 0; start < 2; start += 1) {
    await expect(Database.open(directory)).rejects.toMatchObject({
      code: 'MUSTER_DATA_DAMAGED',
      message: expect.stringMatching(says),
      damage: { file: expect.stringMatching(/^db/) },
    })
  }
  expect(await sizeOf(folder)).toBeGreaterThanOrEqual(bytesBefore)
})

test.each([
  [/^MANIFEST/, 'it is missing', (path: string) => rm(path)],
  [/^MANIFEST/, 'it is a folder', (path: string) => rm(path).then(() => mkdir(path))],
] as const)('%s that changes behind the checks is damage, and named: %s', async (kind, what, break_) => {
  const { directory, folder } = await killed()
  const name = await only(folder, kind)
  await break_(join(folder, name))
  const level = new Level(folder, { createIfMissing: false })
  const said = await level.open().catch((error: unknown) => error)
  for (const error of [openFailed(directory, said), diskFailed(directory, 'read', said)]) {
    expect(error).toMatchObject({ code: 'MUSTER_DATA_DAMAGED', damage: { file: `db/${name}`, what } })
  }
})

/** Bytes of rows, wherever LevelDB keeps them. */
async function sizeOf(folder: string): Promise<number> {
  let bytes = 0
  for (const name of await readdir(folder)) if (name.endsWith('.ldb')) bytes += (await stat(join(folder, name))).size
  return bytes
}

test('a journal in the middle that is gone is named by the one behind it', async () => {
  const { directory, folder } = await killed()
  const journal = await only(folder, /\.log$/)
  const bytes = await readFile(join(folder, journal))
  const record = bytes.length / readLogFile(bytes).records.length
  // As if LevelDB had gone on in a new journal twice, and the first of them were lost.
  await writeFile(join(folder, journal), bytes.subarray(0, record * 2))
  await writeFile(join(folder, '000099.log'), bytes.subarray(record * 3))
  await expect(Database.open(directory)).rejects.toMatchObject({
    damage: { file: 'db/000099.log', what: expect.stringMatching(/^writes in front of number \d+ are missing$/) },
  })
})

test('an empty database that was being founded when the power went is founded again', async () => {
  const directory = await scratchDir()
  const first = await Database.open(directory)
  await first.close()
  const folder = join(directory, 'db')
  const manifest = await only(folder, /^MANIFEST/)
  await truncate(join(folder, manifest))
  await truncate(join(folder, await only(folder, /\.log$/)))
  await rename(join(folder, 'LOG'), join(folder, 'LOG.old'))
  const disk = await Database.open(directory)
  onTestFinished(() => disk.close())
  await disk.write([put('xa', '1')], true)
  expect(String(await disk.get(Buffer.from('xa')))).toBe('1')
})
