/** When a change becomes a version. */

import { expect, onTestFinished, test, vi } from 'vitest'
import { Debounce } from '../../../src/agents/render/debounce.ts'
import { DocumentSource } from '../../../src/agents/render/document-source.ts'
import { Follower } from '../../../src/agents/render/follower.ts'
import { Group } from '../../../src/agents/rollout/group.ts'
import { Supervisor } from '../../../src/agents/supervisor/supervisor.ts'
import { startRenderRig } from '../../support/render-rig.ts'

test('keys that never stop changing hold up no rollout', async () => {
  const { client, log } = await startRenderRig()
  await client.set('/app/value', 'one')
  const follower = new Follower(new DocumentSource(client, log), log)
  await follower.follow(new Set(['/app']))
  const times = { settleMs: 0, ttlSeconds: 15, wait: { minMs: 50, maxMs: 50 } }
  const group = new Group({
    ...times,
    supervisor: new Supervisor(),
    client,
    log,
    group: 'web',
    name: 'a',
    share: 1,
    live: [],
  })
  const user = { lastGood: { trust() {} }, async refresh() {} }
  const keys = group.stage(follower, ['/app'], user)
  const value = () => keys.snapshot('/app')?.values.get('/app/value')
  await expect.poll(value).toBe('one')

  // With many instances, the next burst has begun whenever the lead looks.
  const waits = vi.spyOn(Debounce.prototype, 'waits', 'get').mockReturnValue(true)
  onTestFinished(async () => {
    waits.mockRestore()
    await group.close()
    await follower.close()
  })
  for (const wanted of ['two', 'three']) {
    await client.set('/app/value', wanted)
    await expect.poll(value).toBe(wanted)
  }
})
