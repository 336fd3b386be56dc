/**
 * Tests that LevelDB opens only copies of the database. Data that LevelDB loses from a copy is detected, and its LOG and MANIFEST start
 * afresh with each copy.
 */
import { readdirSync, rmSync, statSync } from 'node:fs'
import { cp } from 'node:fs/promises'
import { join } from 'node:path'
import { ClassicLevel } from 'classic-level'
import { afterEach, expect, test, vi } from 'vitest'
import { Database } from '../../../src/disk/database.ts'
import { encodeLogRecord, readLogFile } from '../../../src/disk/leveldb/log-file.ts'
import { contentOf, LoneMember, seeded } from '../../support/data-damage.ts'
import { scratchDir } from '../../support/scratch.ts'
import { command } from '../../support/store-rig.ts'
import { DiskRig } from '../disk-rig.ts'

afterEach(() => vi.restoreAllMocks())

test('loses no data if LevelDB drops its journal on open, even with a crash at that moment', async () => {
  const [directory, crashed] = [await scratchDir(), await scratchDir()]
  const first = await LoneMember.start(directory, { logEntries: 4 })
  await first.work(20, 100, seeded(1))
  await first.stop()
  const second = await LoneMember.start(directory, { logEntries: 4 })
  const open = ClassicLevel.prototype._open
  vi.spyOn(ClassicLevel.prototype, '_open').mockImplementationOnce(async function (options) {
    for (const name of readdirSync(this.location)) if (name.endsWith('.log')) rmSync(join(this.location, name))
    await open.call(this, options)
    await cp(directory, crashed, { recursive: true })
  })
  await second.stop()
  for (const folder of [directory, crashed]) {
    await using again = await LoneMember.start(folder)
    expect(contentOf(again.store)).toEqual(contentOf(first.store))
  }
})

test('LOG and MANIFEST stay small after many checkpoints', async () => {
  const directory = await scratchDir()
  const rig = await DiskRig.on(await Database.open(directory, { writeBufferBytes: 64 * 1024 }))
  for (let round = 0; round < 40; round++) {
    await rig.do(command.set('/key', `${round}`))
    await rig.trim()
  }
  await rig.disk.close()
  const records = readdirSync(directory, { recursive: true }).filter((name) => /LOG|MANIFEST/.test(name))
  expect(records.reduce((sum, name) => sum + statSync(join(directory, name)).size, 0)).toBeLessThan(12_000)
})

test('appends a record to a journal that ends at any offset near a block boundary', () => {
  const record = Buffer.from('twenty bytes of rows')
  for (let length = 32_720; length < 32_780; length++) {
    const journal = encodeLogRecord(Buffer.alloc(length, 1), 0)
    const { records, tornAt } = readLogFile(Buffer.concat([journal, encodeLogRecord(record, journal.length)]))
    expect([records[1], tornAt]).toEqual([record, undefined])
  }
})
