/** Tests that the CLI rejects a directory that is too large for a small heap with a one-line error. */
import { writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { NODE } from '../../support/child.ts'
import { startCluster } from '../../support/cluster.ts'
import { MUSTER } from '../../support/commands.ts'
import { scratchDir, startChild } from '../../support/scratch.ts'

const SMALL_HEAP = ['--max-old-space-size=125', '--max-heap-size=128']

test('with a small heap, ls, apply and run reject an oversized directory with a clear error', async () => {
  const { urls } = await startCluster({ members: 1 })
  const fill = async (directory, count, value) => {
    const perRequest = value.length > 1000 ? 1 : 5000
    for (let from = 0; from < count; from += perRequest) {
      const set = (_, at) => ({ action: 'set', key: `${directory}/${from + at}`, value })
      const body = JSON.stringify({ changes: Array.from({ length: perRequest }, set) })
      const answer = await fetch(`${urls[0]}/muster/v1/txn`, { method: 'POST', body })
      await answer.arrayBuffer()
      expect(answer.status).toBe(200)
    }
  }
  const long = `ж${'x'.repeat(1e6)}`
  await fill('/many', 55_000, 'v')
  await fill('/long', 12, long)
  await fill('/longer', 30, long)
  const file = join(await scratchDir(), 'a.env')
  await writeFile(file, 'A=1\n')
  const start = (...words) => {
    const child = startChild(NODE, [...SMALL_HEAP, MUSTER, '--endpoints', urls[0], ...words])
    child.mayFail()
    return child
  }

  await start('ls', '/longer').untilOutput(/the answer to GET .* is too large/)
  await start('apply', file, '--prefix', '/many', '--dry-run').untilOutput(/below \/many is more than 50000 keys/)
  await start('run', 'web', '--config', '/long', '--', 'true').untilOutput(/more than 8388608 characters/)
})
