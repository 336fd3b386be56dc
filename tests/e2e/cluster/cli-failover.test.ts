/**
 * Tests the CLI against a three-member cluster in which a member dies: `watch --forever` fails over to another member and misses no event.
 */

import { expect, test } from 'vitest'
import { NODE } from '../../support/child.ts'
import { startCluster } from '../../support/cluster.ts'
import { MUSTER } from '../../support/commands.ts'
import { startChild } from '../../support/scratch.ts'

test('watch --forever fails over without missing events when the member it is connected to is killed', async () => {
  const cluster = await startCluster({ members: 3 })
  const first = await cluster.client.put(cluster.urls[0] as string, '/w/before', { value: '0' })
  const written: string[] = []
  const words = ['--endpoints', cluster.urls.join(), '--debug', 'watch', '--forever', '--recursive', '--after-index']
  const child = startChild(NODE, [MUSTER, ...words, `${first.etcdIndex}`, '/w'])
  for (let round = 0; round < 2; round += 1) {
    const through = cluster.running[0]?.url ?? ''
    for (let n = 0; n < 3; n += 1) {
      const value = `${round}-${n}`
      expect((await cluster.client.put(through, `/w/${n}`, { value })).status).toBeLessThan(300)
      written.push(value)
    }
    await child.untilOutput(new RegExp(`^${round}-2$`, 'm'))
    if (round > 0) break
    // The one whose stream is open now.
    const streams = [...child.stderr.matchAll(/curl -X GET '?(http:\/\/[^/]+)\/muster\/v1\/events\?/g)]
    const asked = cluster.members.find(({ url }) => url === streams.at(-1)?.[1])
    await asked?.kill()
    expect(asked).toBeDefined()
    await cluster.leader()
  }
  const values = child.stdout.split('\n').filter((line) => /^\d-\d$/.test(line))
  expect(values).toEqual(written)
  child.kill('SIGINT')
  expect(await child.exited).toEqual({ code: 0, signal: null })
  expect(child.stderr).not.toContain('resync')
})
