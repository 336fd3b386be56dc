/** Tables are read again while the member runs: damage is an alarm, and merging tables is none. */
import { randomBytes } from 'node:crypto'
import { readdir, readFile, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { Database } from '../../../src/disk/database.ts'
import { Metrics } from '../../../src/platform/metrics.ts'
import { Scrub } from '../../../src/server/health/scrub.ts'
import type { Row } from '../../../src/store/rows.ts'
import { eventually } from '../../support/eventually.ts'
import { scratchDir } from '../../support/scratch.ts'

interface Rig {
  readonly disk: Database
  readonly folder: string
  readonly alarms: string[]
  readonly warnings: unknown[]
  /** The two counts. */
  counts(): Promise<readonly number[]>
}

async function start(): Promise<Rig> {
  const directory = await scratchDir()
  const first = await Database.open(directory)
  const rows = Array.from(
    { length: 3000 },
    (_, at): Row => ({
      type: 'put',
      key: Buffer.from(`x${at}`),
      value: Buffer.from(`${Math.sin(at)}`.repeat(20)),
    }),
  )
  await first.write(rows, true)
  await first.close()
  const disk = await Database.open(directory)
  const alarms: string[] = []
  const warnings: unknown[] = []
  const metrics = new Metrics({ ofProcess: false })
  const scrub = new Scrub({
    directory,
    alarms: { raise: (code, text) => alarms.push(`${code} ${text}`) },
    log: { debug: () => {}, info: () => {}, warn: (about) => warnings.push(about), error: () => {} },
    pace: { restMs: 1, bytesPerSecond: 1e9 },
  })
  scrub.measure(metrics)
  onTestFinished(async () => {
    await scrub.stop()
    await disk.close()
  })
  const counts = async (): Promise<readonly number[]> => {
    const text = await metrics.text()
    return [...text.matchAll(/^muster_disk_\w+ (\d+)$/gm)].map((match) => Number(match[1]))
  }
  return { disk, folder: join(directory, 'db'), alarms, warnings, counts }
}

test('a block that changes while the member runs is an alarm that names the file', async () => {
  const { folder, alarms, counts } = await start()
  await eventually('a whole pass', async () => ((await counts())[0] ?? 0) > 0)
  expect(alarms).toEqual([])
  const table = (await readdir(folder)).find((name) => name.endsWith('.ldb')) ?? ''
  const bytes = await readFile(join(folder, table))
  bytes[1000] = (bytes[1000] as number) ^ 4
  await writeFile(join(folder, table), bytes, { flag: 'r+' })
  const alarm = await eventually('an alarm', () => alarms[0])
  expect(alarm).toMatch(/^MUSTER_DATA_DAMAGED db\/\d+\.ldb has changed on the disk \(the block at byte \d+ is not what/)
  expect((await counts())[1]).toBeGreaterThan(0)
})

test('tables that come and go while others are read are no damage', async () => {
  const { disk, folder, alarms, warnings, counts } = await start()
  const before = new Set(await readdir(folder))
  // 24 MB that cannot be compressed, so that LevelDB merges tables and deletes the old ones.
  for (let at = 0; at < 80; at += 1) {
    const value = randomBytes(300_000)
    await disk.write([{ type: 'put', key: Buffer.from(`x${at % 7}`), value }], true)
  }
  await eventually('merged tables', async () => {
    const now = await readdir(folder)
    return [...before].some((name) => name.endsWith('.ldb') && !now.includes(name))
  })
  const [checked = 0] = await counts()
  await eventually('another pass', async () => ((await counts())[0] ?? 0) > checked)
  expect([alarms, warnings]).toEqual([[], []])
})
