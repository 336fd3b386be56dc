/** Tests members with a very small heap. Without the store's memory limit, each of these runs would crash with V8's "heap out of memory". */

import { expect, test } from 'vitest'
import { startCluster } from '../../support/cluster.ts'
import { SHAPES } from '../../support/key-shapes.ts'
import { runMemoryTrial } from '../../support/memory-trial.ts'
import { scratchDir } from '../../support/scratch.ts'
import { sized } from '../../support/search.ts'

const MEMORY_BYTES = 200 * 2 ** 20

test.for(['100 KB', 'deep', 'mixed'].slice(sized(2, 0)))(
  'members flooded with keys (%s) warn and reject writes at the memory limit, and recover after a delete',
  { timeout: 300_000 },
  async (shape) => {
    // Other tests share the cores. `memory.long.test.ts` has the default timeout.
    const args = ['--election-timeout=5000']
    const { storeBytes, limitBytes, lostTerms, outputs } = await runMemoryTrial(
      await scratchDir(),
      MEMORY_BYTES,
      SHAPES[shape],
      args,
    )
    expect(lostTerms).toBe(0)
    expect(storeBytes / limitBytes).toBeGreaterThanOrEqual(1)
    expect(storeBytes / limitBytes).toBeLessThan(1.2)
    for (const output of outputs) expect(output).toMatch(/MUSTER_LOW_MEMORY.*MUSTER_NO_SPACE/s)
  },
)

test.for([[], [{ action: 'delete', key: '/top' }]])(
  'a small transaction whose deeply nested keys would exceed the memory limit is rejected (case %#)',
  async (first) => {
    const {
      client,
      urls: [url],
    } = await startCluster({ members: 1, args: [`--memory-limit-bytes=${MEMORY_BYTES}`] })
    if (first.length > 0) await client.put(url, '/top', { value: 'in the way' })
    const deep = Array.from({ length: 117 }, (_, at) => ({
      action: 'set',
      key: `/top/ж${at}${'n'.repeat(3500)}${'/a'.repeat(250)}`,
      value: 'v',
    }))
    const answer = await fetch(`${url}/muster/v1/txn`, {
      method: 'POST',
      body: JSON.stringify({ changes: [...first, ...deep] }),
    })
    expect(await answer.json()).toMatchObject({ errorCode: 300, cause: expect.stringContaining('more memory') })
    expect((await client.put(url, '/after', { value: 'v' })).status).toBe(201)
  },
)
