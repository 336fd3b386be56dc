/**
 * A member whose disk changed what was written serves everything that it acknowledged, or refuses and changes nothing. One that runs
 * meanwhile writes its files anew from memory.
 *
 * The cases take each kind of file with each harm in turn. `DAMAGE_CASES=1000` runs so many of stopped members, and as many of running
 * ones. `DAMAGE_SEED=n` runs one alone: a failure names it.
 */
import { cp, rm } from 'node:fs/promises'
import { join } from 'node:path'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { mergeRemains } from '../../src/disk/salvage/merge.ts'
import { readRemains } from '../../src/disk/salvage/remains.ts'
import { StoreError } from '../../src/store/errors.ts'
import type { Event } from '../../src/store/event.ts'
import { type Bounds, below, contentOf, LoneMember, type Random, seeded, valuesOf } from '../support/data-damage.ts'
import { type Aim, damageAtRandom, FILE_KINDS, filesOf, fingerprint, HARMS } from '../support/random-damage.ts'
import { makeScratchDir } from '../support/scratch.ts'

/** Only a server writes the note. */
const KINDS = FILE_KINDS.filter((kind) => kind !== 'note')
const ONE = process.env['DAMAGE_SEED']
const CASES = Number(process.env['DAMAGE_CASES'] ?? (ONE === undefined ? KINDS.length * HARMS.length : 1))
const BASE = ONE === undefined ? Math.floor(Math.random() * 2 ** 31) : Number(ONE)
const TIMEOUT = { timeout: 60_000 + CASES * 5_000 }

interface Shape {
  readonly name: string
  /** Records of the log in each life. A start moves the journal of the life before into a table. */
  readonly lives: readonly number[]
  readonly valueBytes: number
  readonly bounds?: Partial<Bounds>
  readonly end: 'kill' | 'stop'
}

const SHAPES: readonly Shape[] = [
  { name: 'young, all in its log', lives: [6], valueBytes: 300, end: 'kill' },
  { name: 'killed', lives: [25, 25, 25], valueBytes: 300, end: 'kill' },
  { name: 'stopped in order', lives: [25, 25], valueBytes: 300, end: 'stop' },
  { name: 'with a trimmed log', lives: [35, 35], valueBytes: 300, bounds: { logEntries: 16 }, end: 'kill' },
  {
    name: 'with long values, to which the history refers',
    lives: [25, 25],
    valueBytes: 4000,
    bounds: { logEntries: 16, segmentBytes: 32 * 1024 },
    end: 'kill',
  },
]

interface Acknowledged {
  readonly content: readonly string[]
  readonly events: readonly Event[]
}

/** Its directory is to be copied, not opened. */
type Written = Shape & Acknowledged & { readonly directory: string }

const scratch = await makeScratchDir()
const written: Written[] = []
afterAll(() => rm(scratch, { recursive: true, force: true }))
beforeAll(async () => {
  for (const [at, shape] of SHAPES.entries()) {
    const directory = join(scratch, `of-${at}`)
    const random = seeded(at)
    const events: Event[] = []
    let content: readonly string[] = []
    for (const records of shape.lives) {
      const member = await LoneMember.start(directory, shape.bounds)
      await member.work(records, shape.valueBytes, random)
      events.push(...member.events)
      content = contentOf(member.store)
      await member[shape.end]()
    }
    written.push({ ...shape, directory, content, events })
  }
}, 60_000)

function textOf({ index, action, node, prevNode }: Event): string {
  return `${index} ${action} ${node.key} ${node.value} ${prevNode?.value}`
}

/** Past events may be given up. None may be wrong, and none may be left out without a word. */
async function expectWhole(member: LoneMember, { content, events }: Acknowledged): Promise<void> {
  expect(contentOf(member.store)).toEqual(content)
  const known = new Map(events.map((event) => [event.index, textOf(event)]))
  for (let from = Math.max(member.store.history.clearedTo + 1, events[0]?.index ?? 0); ; ) {
    const read = await member.disk.read(from)
    if ('lostTo' in read) from = read.lostTo + 1
    else if (read.length === 0) break
    else for (const event of read) expect(textOf(event)).toBe(known.get(from++))
  }
}

/** One pass leaves files on which a start finds nothing to mend, however this life ends. */
async function expectRepair(member: LoneMember, of: Written, directory: string, random: Random): Promise<void> {
  await member.pass()
  expect(member.replica.alarms.list()).toEqual([])
  expect(contentOf(await member.snapshot())).toEqual(contentOf(member.store))
  await member.work(below(random, 3), of.valueBytes, random)
  const acknowledged = { content: contentOf(member.store), events: [...of.events, ...member.events] }
  await (random() < 0.5 ? member.kill() : member.stop())
  await using again = await LoneMember.start(directory, of.bounds)
  expect(again.disk.needsRepair).toBe(false)
  await expectWhole(again, acknowledged)
}

/** Whatever is made of the remains, each key has a value that it was once given. */
async function expectSalvage(directory: string, { events }: Written): Promise<void> {
  const given = new Set(events.map(({ node }) => `${node.key} ${node.value}`))
  const { store } = mergeRemains(await readRemains(directory), Date.now())
  expect([...valuesOf(store)].filter(([key, value]) => !given.has(`${key} ${value}`))).toEqual([])
}

interface Case {
  readonly of: Written
  readonly directory: string
  readonly random: Random
  damage(): Promise<void>
}

/** @param run answers with its verdict in a word. */
async function eachCase(name: string, run: (one: Case) => Promise<string>): Promise<void> {
  console.log(`${name}: ${CASES} cases from DAMAGE_SEED=${BASE}`)
  const verdicts: Record<string, Record<string, number>> = {}
  const failures: Error[] = []
  for (let seed = BASE; seed < BASE + CASES; seed += 1) {
    const random = seeded(seed)
    const kind = KINDS[seed % KINDS.length] ?? 'table'
    const aim: Aim = { kind, harm: HARMS[Math.floor(seed / KINDS.length) % HARMS.length] }
    const fitting: Written[] = []
    for (const one of written) if ((await filesOf(one.directory, kind)).length > 0) fitting.push(one)
    const of = fitting[below(random, fitting.length)] as Written
    const directory = join(scratch, `${name}-${seed}`)
    await cp(of.directory, directory, { recursive: true })
    let what = 'no damage yet'
    const damage = async (): Promise<void> => {
      what = await damageAtRandom(directory, random, aim)
    }
    const verdict = await run({ of, directory, random, damage }).catch((cause: unknown) => {
      failures.push(new Error(`DAMAGE_SEED=${seed}: ${of.name}: ${what}: ${cause}`, { cause }))
      // A long run may be ended before it has told them all.
      console.error(failures.at(-1)?.message)
      return 'FAILED'
    })
    verdicts[kind] = { ...verdicts[kind], [verdict]: (verdicts[kind]?.[verdict] ?? 0) + 1 }
    await rm(directory, { recursive: true })
  }
  console.log(name, verdicts)
  if (failures.length > 0) throw new Error(failures.map(({ message }) => message).join('\n'), { cause: failures[0] })
}

test('without damage each directory is served whole, and every file in it is of a known kind', async () => {
  for (const of of written) {
    const known = new Set<string>()
    for (const kind of KINDS) for (const name of await filesOf(of.directory, kind)) known.add(name)
    expect([...known].sort()).toEqual(await filesOf(of.directory))
    const directory = `${of.directory}-sound`
    await cp(of.directory, directory, { recursive: true })
    await using member = await LoneMember.start(directory, of.bounds)
    await expectWhole(member, of)
    await member.pass()
    expect(member.log.lines.filter(({ level }) => level === 'warn' || level === 'error')).toEqual([])
  }
})

test('a stopped member is served whole, or refused with the file that is to blame', TIMEOUT, () =>
  eachCase('stopped', async ({ of, directory, random, damage }) => {
    await damage()
    const before = await fingerprint(directory)
    const started = await LoneMember.start(directory, of.bounds).catch((error: unknown) => {
      if (error instanceof StoreError) return error
      throw error
    })
    if (started instanceof StoreError) {
      expect(started).toMatchObject({ code: 'MUSTER_DATA_DAMAGED', damage: { file: expect.stringMatching(/^db/) } })
      await expect(LoneMember.start(directory, of.bounds)).rejects.toThrow(started.message)
      await expectSalvage(directory, of)
      expect(await fingerprint(directory)).toEqual(before)
      return 'refused'
    }
    await using member = started
    await expectWhole(member, of)
    await expectRepair(member, of, directory, random)
    return 'whole'
  }),
)

test('a running member hands on no damage, mends it from memory, and starts whole again', TIMEOUT, () =>
  eachCase('running', async ({ of, directory, random, damage }) => {
    await using member = await LoneMember.start(directory, of.bounds)
    // LevelDB is opened for the first checkpoint. Damage meets it open or closed, and it may write or merge before the scrub comes.
    await member.work(below(random, 2) * 12, of.valueBytes, random)
    await damage()
    await member.work(below(random, 2) * 12, of.valueBytes, random)
    if (random() < 0.25) await member.disk.compact()
    const sent = await member.snapshot().catch((error: unknown) => {
      expect(error).toMatchObject({ message: expect.stringMatching(/past events .* were given up/) })
    })
    if (sent !== undefined) expect(contentOf(sent)).toEqual(contentOf(member.store))
    await expectRepair(member, of, directory, random)
    return member.log.matching('error', 'written anew').length > 0 ? 'mended by the scrub' : 'whole'
  }),
)
