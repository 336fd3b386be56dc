/**
 * Tests files that are missing, truncated or older than the rest, although each remaining file is valid by itself. The member must not
 * bootstrap a new cluster over the remaining data.
 */
import { cp, mkdir, readdir, readFile, rename, rm, stat, truncate } from 'node:fs/promises'
import { dirname, join } from 'node:path'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { Database } from '../../src/disk/database.ts'
import { diskFailed, openFailed } from '../../src/disk/errors.ts'
import { createLevelDb } from '../../src/disk/leveldb/checkpoint-db.ts'
import { readSegment, segmentsIn } from '../../src/disk/wal/record.ts'
import { contentOf, LoneMember, seeded } from '../support/data-damage.ts'
import { type FileKind, filesOf, fingerprint, flipBit } from '../support/random-damage.ts'
import { makeScratchDir, scratchDir } from '../support/scratch.ts'

const KEYS = 'db/store/keys-2'
const WAL = 'db/store/wal'
/** Checkpoints come only when they are asked for, and the log keeps little of what they hold. */
const BOUNDS = { checkpointEntries: 10_000, logEntries: 16 }

const scratch = await makeScratchDir()
/** As a kill leaves it: a table, a journal, and several segments that no checkpoint covers. */
const killed = join(scratch, 'killed')
/** The same member a life earlier. */
const earlier = join(scratch, 'earlier')
let content: readonly string[]
afterAll(() => rm(scratch, { recursive: true, force: true }))
beforeAll(async () => {
  const random = seeded(1)
  for (const life of [1, 2]) {
    await using member = await LoneMember.start(killed, BOUNDS)
    await member.work(20, 300, random)
    await member.checkpoint()
    await member.work(30, 300, random)
    content = contentOf(member.store)
    await member.kill()
    if (life === 1) await cp(killed, earlier, { recursive: true })
  }
}, 60_000)

interface Copy {
  readonly directory: string
  /** The path of the last file of that kind, or of one so many before it. */
  last(kind: FileKind, back?: number): Promise<string>
}

async function copy(): Promise<Copy> {
  const directory = await scratchDir()
  await cp(killed, directory, { recursive: true })
  const last = async (kind: FileKind, back = 0): Promise<string> =>
    join(directory, (await filesOf(directory, kind)).at(-1 - back) ?? 'none')
  return { directory, last }
}

type Fault = (copy: Copy) => Promise<unknown>

const gone =
  (kind: FileKind, back = 0): Fault =>
  async ({ last }) =>
    rm(await last(kind, back))
const emptied =
  (kind: FileKind): Fault =>
  async ({ last }) =>
    truncate(await last(kind))
const changed =
  (kind: FileKind, at: number): Fault =>
  async ({ last }) =>
    flipBit(await last(kind), at)
const without =
  (folder: string): Fault =>
  ({ directory }) =>
    rm(join(directory, folder), { recursive: true })

function folderFor(kind: FileKind): Fault {
  return async ({ last }) => {
    const path = await last(kind)
    await rm(path)
    await mkdir(path)
  }
}

function older(folder: string, earlierName = folder): Fault {
  return async ({ directory }) => {
    await rm(join(directory, folder), { recursive: true })
    await cp(join(earlier, earlierName), join(directory, folder), { recursive: true })
  }
}

async function cutLastRecord({ last }: Copy): Promise<void> {
  const path = await last('segment')
  const [name] = segmentsIn([path.slice(dirname(path).length + 1)])
  await truncate(path, readSegment(await readFile(path), name?.salt ?? 0).records.at(-1)?.from)
}

const ENDS_EARLY = /ends with record \d+, and record \d+ was on the disk/

const REFUSED: Readonly<Record<string, readonly [Fault, RegExp]>> = {
  'a missing last segment': [gone('segment'), ENDS_EARLY],
  'an empty last segment': [emptied('segment'), ENDS_EARLY],
  'a segment truncated at a record boundary': [cutLastRecord, ENDS_EARLY],
  'a missing middle segment': [gone('segment', 1), /\.wal: records in front of byte 0 are lost/],
  'a changed record': [changed('segment', 50), /\.wal: (the record at byte 0 is not what was written|it ends with)/],
  'a missing SYNCED file': [gone('mark'), /SYNCED: it is missing or damaged/],
  'an empty SYNCED file': [emptied('mark'), /SYNCED: it is missing or damaged/],
  'a SYNCED file without any segments': [
    async ({ directory }) =>
      Promise.all((await filesOf(directory, 'segment')).map((name) => rm(join(directory, name)))),
    /ends with record 0, and record \d+ was on the disk/,
  ],
  'no log': [without(WAL), /SYNCED: it is missing or damaged/],
  'an older copy of the log': [older(WAL), /keys-1: it is missing/],
  'an older copy of the checkpoint': [
    older(KEYS, 'db/store/keys-1'),
    /stands at entry \d+, and the log begins after entry \d+/,
  ],
  'a missing journal': [gone('journal'), /\.log: it is missing/],
  'an empty journal': [emptied('journal'), /stands at entry \d+, and the log begins after entry \d+/],
  'a changed journal record': [changed('journal', 50), /\.log: the record at byte 0 is not what was written/],
  'a missing table': [gone('table'), /\.ldb: it is missing/],
  'a missing MANIFEST': [gone('manifest'), /CURRENT: it is missing, or names no file that is there/],
  'no checkpoint': [without(KEYS), /keys-2: it is missing/],
  'no storage': [without('db/store'), /db\/store: it is missing/],
  ...Object.fromEntries(
    (['manifest', 'current', 'mark', 'journal', 'segment'] as const).map((kind) => [
      `a folder in place of the ${kind}`,
      [folderFor(kind), /: it is a folder/] as const,
    ]),
  ),
}

test.each(Object.entries(REFUSED))(
  'every start fails with MUSTER_DATA_DAMAGED and changes no file: %s',
  async (name, [fault, says]) => {
    const made = await copy()
    await fault(made)
    const look = () => (name === 'no storage' ? filesOf(made.directory, 'mark') : fingerprint(made.directory))
    const before = await look()
    for (let start = 0; start < 2; start += 1) {
      await expect(LoneMember.start(made.directory, BOUNDS)).rejects.toMatchObject({
        code: 'MUSTER_DATA_DAMAGED',
        message: expect.stringMatching(says),
        damage: { file: expect.stringMatching(/^db/) },
      })
    }
    expect(await look()).toEqual(before)
  },
)

const HARMLESS: Readonly<Record<string, Fault>> = {
  'a changed bit after the last record': async ({ last }) => {
    const path = await last('segment')
    const bytes = await readFile(path)
    expect(bytes.at(-1)).toBe(0)
    await flipBit(path, bytes.length - 1)
  },
  'a changed bit between the slots of the SYNCED file': changed('mark', 300),
  'one damaged slot in the SYNCED file': changed('mark', 3),
  'a missing CURRENT file': gone('current'),
  'a missing history directory': without('db/store/history'),
  'a db directory that contains only db/store': async ({ directory }) =>
    Promise.all((await filesOf(directory, 'lock database')).map((name) => rm(join(directory, name)))),
}

test.each(Object.entries(HARMLESS))('the member still starts with all its data: %s', async (_, fault) => {
  const made = await copy()
  await fault(made)
  await using member = await LoneMember.start(made.directory, BOUNDS)
  expect(contentOf(member.store)).toEqual(content)
})

test.each([
  ['it is missing', gone('manifest')],
  ['it is a folder', folderFor('manifest')],
] as const)('reports a MANIFEST that is damaged after the startup checks, with its path: %s', async (what, fault) => {
  const made = await copy()
  const { directory } = made
  const [file] = await filesOf(directory, 'manifest')
  await fault(made)
  const level = createLevelDb({ directory, folder: KEYS }, { createIfMissing: false })
  const said = await level.open().catch((error: unknown) => error)
  for (const error of [openFailed(directory, said), diskFailed(directory, 'read', said)]) {
    expect(error).toMatchObject({ code: 'MUSTER_DATA_DAMAGED', damage: { file, what } })
  }
})

test('initializes an empty database again if a power cut interrupted its creation', async () => {
  const directory = await scratchDir()
  await (await Database.open(directory)).close()
  const folder = join(directory, 'db')
  await rename(join(folder, 'store'), join(folder, 'store.new'))
  for (const name of await readdir(folder)) if (/^MANIFEST|\.log$/.test(name)) await truncate(join(folder, name))
  await using member = await LoneMember.start(directory)
  await member.work(1, 10, seeded(1))
  expect((await stat(join(folder, 'store'))).isDirectory()).toBe(true)
})
