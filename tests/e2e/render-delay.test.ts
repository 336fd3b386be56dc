/** How long a change takes from a real member into a file of `muster render`. It judges time, so nothing runs beside it. */
import { readFile } from 'node:fs/promises'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { NODE } from '../support/child.ts'
import { startCluster } from '../support/cluster.ts'
import { MUSTER } from '../support/commands.ts'
import { confd } from '../support/confdir.ts'
import { eventually } from '../support/eventually.ts'
import { startChild } from '../support/scratch.ts'

const CHANGES = 9

test(`the median way of ${CHANGES} changes to the file takes less than 100 ms`, async () => {
  const cluster = await startCluster({ members: 1 })
  const [url = ''] = cluster.urls
  const folder = await confd('/', '{{getv "/n"}}')
  const out = join(folder, 'out')
  const change = async (value: string): Promise<void> => {
    await cluster.client.put(url, '/n', { value })
    await eventually(`the file to hold ${value}`, async () => (await readFile(out, 'utf8')) === value)
  }
  startChild(NODE, [MUSTER, 'render', '--confdir', folder], { env: { ETCDCTL_ENDPOINTS: url } })
  await change('first')
  const tookMs: number[] = []
  for (let n = 0; n < CHANGES; n += 1) {
    // Alone, as on an idle cluster: the change before has settled.
    const restMs = performance.now() + 1_100
    await eventually('a rest', () => performance.now() > restMs)
    const beganMs = performance.now()
    await change(String(n))
    tookMs.push(performance.now() - beganMs)
  }
  tookMs.sort((a, b) => a - b)
  console.log(`a change reaches the file after ${tookMs.map((ms) => ms.toFixed(1)).join(', ')} ms`)
  expect(tookMs[CHANGES >> 1]).toBeLessThan(100)
})
