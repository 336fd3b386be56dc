/**
 * Tests the scrub, which rereads the data files while the member runs. Damage is repaired from memory, and raises an alarm only if the
 * repair fails. Merging tables does not count as damage.
 */
import { readFile, truncate } from 'node:fs/promises'
import { join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { Metrics } from '../../../src/platform/metrics.ts'
import { Alarms } from '../../../src/replica/health/alarms.ts'
import { Scrub } from '../../../src/server/health/scrub.ts'
import type { Damage } from '../../../src/store/errors.ts'
import { StateMachine } from '../../../src/store/state-machine.ts'
import { contentOf, LoneMember, noise, seeded } from '../../support/data-damage.ts'
import { eventually } from '../../support/eventually.ts'
import { RecordedLog } from '../../support/peer-members.ts'
import { filesOf, flipBit, flipIn } from '../../support/random-damage.ts'
import { scratchDir } from '../../support/scratch.ts'
import { command } from '../../support/store-rig.ts'

/** A running member with 300 keys in a table. Its LevelDB is closed, since it has written no checkpoint in this life. */
async function start() {
  const directory = await scratchDir()
  const random = seeded(1)
  const values = Array.from({ length: 300 }, () => noise(random, 256))
  for (const writes of [values.map((value, at) => command.set(`/keep/${at}`, value)), [command.set('/other')]]) {
    const life = await LoneMember.start(directory)
    await life.do(...writes)
    await life.stop()
  }
  const member = await LoneMember.start(directory)
  onTestFinished(() => member.kill())
  const metrics = new Metrics({ collectProcessMetrics: false })
  member.scrub.registerMetrics(metrics)
  /** Bytes that were checked, and passes that found damage. */
  const counts = async (): Promise<readonly number[]> =>
    [...(await metrics.text()).matchAll(/^muster_disk_\w+ (\d+)$/gm)].map((match) => Number(match[1]))
  const expectWholeRestart = async (): Promise<void> => {
    const content = contentOf(member.store)
    await member.kill()
    await using again = await LoneMember.start(directory)
    expect(again.disk.needsRepair).toBe(false)
    expect(contentOf(again.store)).toEqual(content)
  }
  return { directory, member, value: values[100] ?? '', counts, expectWholeRestart }
}

test.each([
  ['table', /^db\/store\/keys-2\/\d+\.ldb$/],
  ['segment', /^db\/store\/wal\/.*\.wal$/],
] as const)('a corrupted %s file is logged and rewritten from memory', async (kind, file) => {
  const { directory, member, value, counts, expectWholeRestart } = await start()
  await member.pass()
  expect(await counts()).toEqual([expect.toSatisfy((bytes: number) => bytes > 200_000), 0])
  await flipIn(directory, kind, value)
  await member.pass()
  expect(member.log.matching('error', 'rewritten from memory')).toMatchObject([
    { fields: { file: expect.stringMatching(file), what: expect.stringMatching(/is not what was written/) } },
  ])
  expect(member.replica.alarms.list()).toEqual([])
  expect((await counts())[1]).toBe(1)
  await expectWholeRestart()
})

test('detects a lost row even after a compaction has rewritten the table with valid checksums', async () => {
  const { directory, member, expectWholeRestart } = await start()
  // The first key of a block stands there whole. The byte behind it says that the row holds a value.
  const path = join(directory, (await filesOf(directory, 'table'))[0] ?? '')
  const whole = /\/keep\/\d+/.exec((await readFile(path)).toString('latin1').slice(10_000))
  await flipBit(path, 10_000 + (whole?.index ?? 0) + (whole?.[0].length ?? 0))
  await member.do(command.set('/keep/new'))
  await member.checkpoint()
  await member.disk.compact()
  expect(contentOf(await member.snapshot())).toEqual(contentOf(member.store))
  await member.pass()
  expect(member.log.matching('error', 'rewritten from memory')).toMatchObject([
    { fields: { what: expect.stringMatching(/^it has \d+ keys and directories, and had \d+$/) } },
  ])
  await expectWholeRestart()
})

test('detects a journal that lost its last checkpoint, even though the previous checkpoint is intact', async () => {
  const { directory, member, expectWholeRestart } = await start()
  await member.do(command.set('/keep/new'))
  await member.checkpoint()
  await truncate(join(directory, (await filesOf(directory, 'journal')).at(-1) ?? ''))
  await member.pass()
  expect(member.log.matching('error', 'rewritten from memory')).toMatchObject([
    { fields: { what: expect.stringMatching(/^it stands at entry \d+, and was saved at entry \d+$/) } },
  ])
  await expectWholeRestart()
})

test.each(['MANIFEST', '0'])(
  'the next checkpoint repairs a CURRENT file with a corrupted "%s", without a scrub',
  async (text) => {
    const { directory, member, expectWholeRestart } = await start()
    await flipIn(directory, 'current', text)
    await member.do(command.set('/keep/new'))
    await member.checkpoint()
    expect(member.log.matching('warn', 'the checkpoint is damaged')).toHaveLength(1)
    await expectWholeRestart()
  },
)

test('a corrupted event history fails one snapshot and is then discarded, with no keys lost', async () => {
  const { directory, member, value } = await start()
  await flipIn(directory, 'history', value)
  await expect(member.snapshot()).rejects.toThrow(/past events up to index \d+ are damaged/)
  expect(member.store.history.clearedTo).toBeGreaterThan(100)
  expect(contentOf(await member.snapshot())).toEqual(contentOf(member.store))
  await member.pass()
  expect(member.replica.alarms.list()).toEqual([])
})

test('files created and deleted during a scrub pass are not reported as damage', async () => {
  const { member, counts } = await start()
  const random = seeded(2)
  let isWriting = true
  const passes = (async () => {
    while (isWriting) await member.pass()
  })()
  for (let round = 0; round < 10; round += 1) {
    await member.work(12, 2000, random)
    await member.disk.compact()
  }
  isWriting = false
  await passes
  expect(member.log.lines.filter(({ level }) => level === 'warn' || level === 'error')).toEqual([])
  expect((await counts())[1]).toBe(0)
})

test('damage that survives three repairs raises an alarm naming the file, until a pass is clean', async () => {
  let damage: Damage | undefined = { file: 'db/store/wal/SYNCED', what: 'it is missing', missing: '' }
  let repairs = 0
  const log = new RecordedLog()
  const alarms = new Alarms(log)
  const scrub = new Scrub({
    disk: { needsRepair: false, verify: async () => ({ damage, lostUpToIndex: 0 }) },
    driver: { repair: async () => void repairs++ },
    replica: { alarms, store: new StateMachine() },
    log,
  })
  scrub.start()
  onTestFinished(() => scrub.stop())
  scrub.runNow()
  expect(await eventually('an alarm', () => alarms.list()[0])).toMatchObject({
    code: 'MUSTER_DATA_DAMAGED',
    text: expect.stringMatching(/^db\/store\/wal\/SYNCED has changed on the disk \(it is missing\)/),
  })
  expect(repairs).toBe(3)
  damage = undefined
  scrub.runNow()
  await eventually('its end', () => alarms.list().length === 0)
})
