/**
 * The expected results of corrupting the files of a stopped or running member.
 *
 * Creates the directories to corrupt, derives a case from a seed, and checks the result. `tests/disk/damage.integration.test.ts` decides which seeds
 * run, and in which process.
 */
import { cp } from 'node:fs/promises'
import { join } from 'node:path'
import { expect } from 'vitest'
import { mergeSalvageableData } from '../../src/disk/salvage/merge.ts'
import { readSalvageableData } from '../../src/disk/salvage/salvageable-data.ts'
import { StoreError } from '../../src/store/errors.ts'
import type { Event } from '../../src/store/events/event.ts'
import { type Bounds, below, contentOf, LoneMember, type Random, seeded, valuesOf } from './data-damage.ts'
import { type Aim, damageAtRandom, FILE_KINDS, filesOf, fingerprint, HARMS } from './random-damage.ts'

/** Only a server writes the note. */
export const KINDS = FILE_KINDS.filter((kind) => kind !== 'note')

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
export type Written = Shape & Acknowledged & { readonly directory: string }

export async function writeShapes(scratch: string): Promise<readonly Written[]> {
  const written: Written[] = []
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
  return written
}

function textOf({ index, action, node, prevNode }: Event): string {
  return `${index} ${action} ${node.key} ${node.value} ${prevNode?.value}`
}

/** Past events may be given up. None may be wrong, and none may be left out without a word. */
export async function expectWhole(member: LoneMember, { content, events }: Acknowledged): Promise<void> {
  expect(contentOf(member.store)).toEqual(content)
  const known = new Map(events.map((event) => [event.index, textOf(event)]))
  for (let from = Math.max(member.store.history.clearedTo + 1, events[0]?.index ?? 0); ;) {
    const read = await member.disk.read(from)
    if ('lostUpToIndex' in read) from = read.lostUpToIndex + 1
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
  const { store } = mergeSalvageableData(await readSalvageableData(directory), Date.now())
  expect([...valuesOf(store)].filter(([key, value]) => !given.has(`${key} ${value}`))).toEqual([])
}

/** Plain data, so that another process can run it. */
export interface Case {
  readonly seed: number
  readonly of: Written
  readonly directory: string
  readonly aim: Aim
}

/** Makes the directory of a case, without damage yet. Seeds take each kind of file with each harm in turn. */
export async function prepareCase(seed: number, written: readonly Written[], directory: string): Promise<Case> {
  const kind = KINDS[seed % KINDS.length]
  const aim = { kind, harm: HARMS[Math.floor(seed / KINDS.length) % HARMS.length] }
  const fitting: Written[] = []
  for (const one of written) if ((await filesOf(one.directory, kind)).length > 0) fitting.push(one)
  const of = fitting[below(seeded(~seed), fitting.length)] as Written
  await cp(of.directory, directory, { recursive: true })
  return { seed, of, directory, aim }
}

/** Hears what was damaged. */
export type Tell = (what: string) => void

/** A start is refused, with the file that is to blame. No file is changed. */
export async function expectRefusal({ of, directory }: Case): Promise<void> {
  const before = await fingerprint(directory)
  await expect(LoneMember.start(directory, of.bounds)).rejects.toMatchObject({
    code: 'MUSTER_DATA_DAMAGED',
    damage: { file: expect.stringMatching(/^db/) },
  })
  expect(await fingerprint(directory)).toEqual(before)
}

/** @returns the verdict in a word. */
export async function damageStopped(one: Case, tell: Tell): Promise<string> {
  const { seed, of, directory, aim } = one
  const random = seeded(seed)
  tell(await damageAtRandom(directory, random, aim))
  const before = await fingerprint(directory)
  const started = await LoneMember.start(directory, of.bounds).catch((error: unknown) => {
    if (!(error instanceof StoreError)) throw error
  })
  if (started === undefined) {
    await expectRefusal(one)
    await expectSalvage(directory, of)
    expect(await fingerprint(directory)).toEqual(before)
    return 'refused'
  }
  await using member = started
  await expectWhole(member, of)
  await expectRepair(member, of, directory, random)
  return 'whole'
}

/** @returns the verdict in a few words. */
export async function damageRunning({ seed, of, directory, aim }: Case, tell: Tell): Promise<string> {
  const random = seeded(seed)
  await using member = await LoneMember.start(directory, of.bounds)
  // LevelDB is opened for the first checkpoint. Damage meets it open or closed, and it may write or merge before the scrub comes.
  await member.work(below(random, 2) * 12, of.valueBytes, random)
  tell(await damageAtRandom(directory, random, aim))
  await member.work(below(random, 2) * 12, of.valueBytes, random)
  if (random() < 0.25) await member.disk.compact()
  const sent = await member.snapshot().catch((error: unknown) => {
    expect(error).toMatchObject({ message: expect.stringMatching(/past events .* were discarded/) })
  })
  if (sent !== undefined) expect(contentOf(sent)).toEqual(contentOf(member.store))
  await expectRepair(member, of, directory, random)
  return member.log.matching('error', 'rewritten').length > 0 ? 'mended by the scrub' : 'whole'
}
