/** Tests rollouts from the user's side, with real `muster render` and `muster env` processes. */
import { expect, test } from 'vitest'
import { clusterOfFile } from '../../support/cluster.ts'
import { startRolloutRig } from '../../support/rollout-rig.ts'
import { finishRollout } from '../../support/stopped-rollout.ts'

const cluster = clusterOfFile({ members: 1 })

test('env: a bad change stops at the canary, a new instance gets the last good version, and a fix reaches all', async () => {
  const rig = await startRolloutRig(cluster(), 'first')
  expect(await rig.apply('one', '--wait')).toMatch(/No copy is listening.*exit 0/s)
  expect(await rig.muster('rollout', 'status', 'first')).toContain(
    'no copy of the group first is running: copies are started by muster run, or',
  )
  const copies = await Promise.all(['a', 'b'].map((name) => rig.env(name)))
  await rig.until({ updated: 2 })
  expect(await rig.apply('fatal', '--wait', '--note', 'oops')).toMatch(
    /stopped at a: the program exited with status 3.*exit 5/s,
  )
  copies.push(await rig.env('c'))
  await rig.until({ copies: [{}, {}, { state: 'held back' }] })
  expect(await rig.muster('rollout', 'status', 'first')).toMatch(
    /stopped.*127\.0\.0\.1 {2}"oops".*\na .*refused: the program.*\nb .*held back.*exit 5/s,
  )
  expect(await rig.apply('two', '--wait')).toMatch(/3 of 3 copies.*exit 0/s)
  await expect.poll(() => copies.map(rig.runs)).toEqual(['one fatal one two', 'one two', 'one two'])
})

test('rollout status does not call a finished rollout done while copies are unhealthy', async () => {
  const { client, muster } = await startRolloutRig(cluster(), 'finished')
  await finishRollout(client, 'finished-a', undefined)
  await finishRollout(client, 'finished-b', undefined, 'its check fails')
  await finishRollout(client, 'finished-c', 'its check fails')
  const status = await muster('rollout', 'status')
  expect(status.match(/(?<=^finished-.*\): )\w+/gm)).toEqual(['done', 'degraded', 'unhealthy'])
})

test('revert --group waits until the old value runs, and fails if it is rejected or overwritten', async () => {
  const rig = await startRolloutRig(cluster(), 'undone')
  const revert = ['revert', '/undone', '--group', 'undone']
  await rig.set('fatal')
  await rig.set('one')
  const copy = await rig.env('a')
  await rig.apply('one', '--wait')
  expect(await rig.muster(...revert)).toMatch(/stopped at a: the program exited with status 3.*exit 5/s)
  expect(await rig.muster(...revert)).toMatch(/The rollout is complete.*exit 0/s)
  await rig.apply('two', '--wait')
  expect(await rig.muster(...revert)).toMatch(/The rollout is complete.*exit 0/s)
  expect(rig.runs(copy)).toBe('one fatal one two one')

  process.kill(copy.pid, 'SIGSTOP')
  const overtaken = rig.start(...revert)
  await overtaken.untilOutput(/Took back/)
  await rig.set('three')
  process.kill(copy.pid, 'SIGCONT')
  expect((await overtaken.exited).code).toBe(5)
  expect(overtaken.stderr).toContain('a later change has replaced this one')
})

test('a stopped rollout lists a bad and a later harmless change, and its advice takes both back', async () => {
  const rig = await startRolloutRig(cluster(), 'both')
  await rig.set('one')
  const copy = await rig.env('a')
  await rig.apply('one', '--wait')
  await rig.apply('fatal', '--wait', '--note', 'oops\x1b[2J')
  const harmless = (await rig.client.set('/both/greeting', 'hello')).node.modifiedIndex
  await rig.until({ phase: 'stopped', target: { change: { index: expect.toSatisfy((at) => at >= harmless) } } })
  const status = await rig.muster('rollout', 'status', 'both')
  expect(status).toMatch(/good version:\n.*127\.0\.0\.1 {2}\/both\/greeting\n.*127\.0\.0\.1 {2}"oops.*\/both\/_value\n/)
  expect(status).not.toContain('\x1b')
  const [json] = (await rig.muster('rollout', 'status', 'both', '--json')).split('\n')
  const { revert } = JSON.parse(json).sinceGood
  expect(status).toContain(`To take them all back: ${revert.join(' ')}\n`)
  const advice = revert.slice(1)
  expect(await rig.muster(...advice, '--dry-run')).toMatch(/Would make 2 changes.*exit 0/s)
  expect(await rig.muster(...advice, '--wait')).toMatch(/Took back.*The rollout is complete.*exit 0/s)
  expect(await rig.muster(...advice, '--wait')).toMatch(/Nothing to take back.*complete.*exit 0/s)
  expect(rig.runs(copy)).toMatch(/fatal one$/)
  for (const words of ['7 --to 5', '/both /other', '/both --except /both/a'])
    expect(await rig.muster('revert', ...words.split(' '))).toMatch(/--to.*exit 2/s)
})

test('render --restart without a group restores the last good file after a crash, and exits if that crashes too', async () => {
  const rig = await startRolloutRig(cluster(), 'alone')
  await rig.set('one')
  const copy = await rig.render('a', '', '--restart', '--settle', '1h')
  await rig.set('fatal')
  await expect.poll(() => rig.runs(copy)).toBe('one fatal one')
  await copy.untilOutput(/the last good file is back in place: the command exited with status 3/)
  await rig.set('two')
  await expect.poll(() => rig.runs(copy)).toBe('one fatal one two')
  rig.crash(copy)
  await expect.poll(() => rig.runs(copy)).toBe('one fatal one two one')
  rig.crash(copy)
  expect((await copy.exited).code).toBe(137)
})
