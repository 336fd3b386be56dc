/** Runs the example in which musterd replaces a real etcd, following its README. */
import { expect, test } from 'vitest'
import { isEtcdInstalled } from '../support/etcd.ts'
import { openExample } from '../support/example.ts'

test.skipIf(!isEtcdInstalled())(
  'clients keep working and lose no acknowledged job when musterd replaces etcd (requires etcd)',
  async () => {
    const { blocks, run } = await openExample('takeover')
    expect(blocks, 'run the new block here').toHaveLength(1)
    const said = await run(blocks[0] ?? '')
    const [, before] = /^etcd has ended: (\d+) jobs were acknowledged$/m.exec(said) ?? []
    const [, acknowledged, queued, seen] = /^acknowledged: (\d+), in the queue: (\d+), seen.*: (\d+)$/m.exec(said) ?? []
    expect(Number(before)).toBeGreaterThan(0)
    expect(Number(acknowledged)).toBeGreaterThan(Number(before))
    // A job whose answer was cut off may be in the queue too.
    expect(Number(queued)).toBeGreaterThanOrEqual(Number(acknowledged))
    expect(Number(seen)).toBe(Number(queued))
    expect(said).toMatch(/"key":"\/services\/web".*"ttl":\d/)
  },
)
