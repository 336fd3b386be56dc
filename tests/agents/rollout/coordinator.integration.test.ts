/** Tests the state that a rollout coordinator leaves in the store. */
import { expect, onTestFinished, test } from 'vitest'
import { Coordinator } from '../../../src/agents/rollout/coordinator.ts'
import { cohortKeysOf, ROLLOUTS_DIR } from '../../../src/rollout/records.ts'
import { settingsOf } from '../../../src/rollout/settings.ts'
import { startRenderRig } from '../../support/render-rig.ts'

const LANE = `${ROLLOUTS_DIR}/web/lane`
const version = (value, index) => ({ index, settings: settingsOf(new Map([['/app', [['/app/value', value]]]])) })

test('the saved values of a version are deleted even if it was reverted between two cleanup passes', async () => {
  const { client, log } = await startRenderRig()
  const { values, state } = cohortKeysOf(LANE)
  const stored = async () => (await client.get(values(''))).node.nodes.map(({ key }) => key)
  let now = version('one', 1)
  const good = values(now.settings.id)
  const settled = () => {
    const read = now
    // So the lead finds the revert at its first look after the change.
    if (now.index === 2) now = version('one', 3)
    return read
  }
  const program = { debounced: settled, newest: () => now }
  await client.set(values('left-over'), 'shows when the first sweep is done')
  const options = {
    client,
    log,
    program,
    group: 'web',
    name: 'a',
    paths: ['/app'],
    live: [],
    batchFraction: 1,
    ttlSeconds: 15,
  }
  const lead = new Coordinator(options, LANE, () => now.settings)
  onTestFinished(() => lead.close())
  await expect.poll(stored).toEqual([good])

  now = version('secret', 2)
  lead.wake()
  await expect.poll(async () => JSON.parse((await client.get(state)).value).target.index).toBe(3)
  await expect.poll(stored).toEqual([good])
})

/** A lead whose copy reads three keys. A version is their values in one line. */
async function leading() {
  const { client, log } = await startRenderRig()
  const keys = cohortKeysOf(LANE)
  const state = async () => JSON.parse((await client.get(keys.state)).value)
  let now: { index: number } | undefined
  const program = { debounced: () => now, newest: () => now }
  const options = {
    client,
    log,
    program,
    group: 'web',
    name: 'a',
    paths: ['/app'],
    live: [],
    batchFraction: 1,
    ttlSeconds: 15,
  }
  const lead = new Coordinator(options, LANE, () => now.settings)
  onTestFinished(() => lead.close())
  const read = (values) => {
    const pairs = values.split(' ').map((value, at) => [`/app/${at}`, value])
    now = { index: (now?.index ?? 0) + 1, settings: settingsOf(new Map([['/app', pairs]])) }
    lead.wake()
  }
  const begun = () => expect.poll(state).toMatchObject({ target: { index: now.index } })
  const refuse = async (values) => {
    read(values)
    await begun()
    await client.set(keys.state, JSON.stringify({ ...(await state()), failure: { copy: 'a', reason: 'it exited' } }))
    // Once the lead has removed this turn, it knows of the failure too.
    await client.set(keys.slot('gone'), '{"name":"gone"}')
    await expect.poll(() => client.peek(keys.slot('gone'))).toBeUndefined()
  }
  read('0 0 0')
  await begun()
  return { client, state, read, begun, refuse, seen: async () => Number((await client.get(keys.seen)).value) }
}

test.each([
  [['bad 0 0', 'bad 1 0', '0 1 0'], 3],
  [['bad 0 0', 'bad 1 0', 'bad 1 1', '0 1 1'], 3],
  [['bad 0 0', 'bad 1 0', 'bad 0 1', '0 0 1'], 4],
])('after the refused versions %j, the earliest suspect change is at index %i', async (versions, since) => {
  const { state, refuse } = await leading()
  for (const values of versions) await refuse(values)
  expect((await state()).target.since).toBe(since)
})

test('a refusal stays in effect if the fix is not in the store, as after a restore', async () => {
  const { client, state, read, begun, refuse, seen } = await leading()
  await refuse('bad 0 0')
  await expect.poll(seen).toBe(2)
  await client.set('/app/0', 'bad')
  read('fixed 0 0')
  await expect.poll(seen).not.toBe(2)
  expect(await state()).toMatchObject({ target: { index: 2 }, failure: { copy: 'a' } })
  await client.set('/app/0', 'fixed')
  await begun()
})
