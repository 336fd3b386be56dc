/** What a lead leaves in the store. */
import { expect, onTestFinished, test } from 'vitest'
import { Lead } from '../../../src/agents/rollout/lead.ts'
import { keysOf, ROLLOUTS } from '../../../src/rollout/records.ts'
import { settingsOf } from '../../../src/rollout/settings.ts'
import { startRenderRig } from '../../support/render-rig.ts'

const LANE = `${ROLLOUTS}/web/lane`
const version = (value, index) => ({ index, settings: settingsOf(new Map([['/app', [['/app/value', value]]]])) })

test('the values of a change leave the store though it was taken back between two sweeps', async () => {
  const { client, log } = await startRenderRig()
  const { values, state } = keysOf(LANE)
  const stored = async () => (await client.get(values(''))).node.nodes.map(({ key }) => key)
  let now = version('one', 1)
  const good = values(now.settings.id)
  const settled = () => {
    const read = now
    // So the lead finds the revert at its first look after the change.
    if (now.index === 2) now = version('one', 3)
    return read
  }
  const program = { settled, newest: () => now }
  await client.set(values('left-over'), 'shows when the first sweep is done')
  const options = { client, log, program, group: 'web', name: 'a', paths: ['/app'], live: [], share: 1, ttlSeconds: 15 }
  const lead = new Lead(options, LANE, () => undefined)
  onTestFinished(() => lead.close())
  await expect.poll(stored).toEqual([good])

  now = version('secret', 2)
  lead.poke()
  await expect.poll(async () => JSON.parse((await client.get(state)).value).target.index).toBe(3)
  await expect.poll(stored).toEqual([good])
})

test.each([
  [['bad 0 0', 'bad 1 0', '0 1 0'], 3],
  [['bad 0 0', 'bad 1 0', 'bad 1 1', '0 1 1'], 3],
  [['bad 0 0', 'bad 1 0', 'bad 0 1', '0 0 1'], 4],
])('after the versions %j, the first suspect is the one at index %i', async (versions, since) => {
  const { client, log } = await startRenderRig()
  const key = keysOf(LANE).state
  const state = async () => JSON.parse((await client.get(key)).value)
  const versionOf = (values, index) => ({
    index,
    settings: settingsOf(new Map([['/app', values.split(' ').map((value, at) => [`/app/${at}`, value])]])),
  })
  let now = versionOf('0 0 0', 1)
  const program = { settled: () => now, newest: () => now }
  const options = { client, log, program, group: 'web', name: 'a', paths: ['/app'], live: [], share: 1, ttlSeconds: 15 }
  const lead = new Lead(options, LANE, () => undefined)
  onTestFinished(() => lead.close())
  await expect.poll(state).toMatchObject({ target: { index: 1 } })
  for (const values of versions) {
    now = versionOf(values, now.index + 1)
    lead.poke()
    await expect.poll(state).toMatchObject({ target: { index: now.index } })
    await client.set(key, JSON.stringify({ ...(await state()), failure: { copy: 'a', reason: 'it exited' } }))
  }
  expect((await state()).target.since).toBe(since)
})
