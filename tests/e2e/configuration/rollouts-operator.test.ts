/** Tests operator actions on a rollout group: accepting a version, purging a secret, and upgrading the agents. */
import { writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { clusterOfFile } from '../../support/cluster.ts'
import { releasedProgram } from '../../support/release.ts'
import { startRolloutRig } from '../../support/rollout-rig.ts'

const cluster = clusterOfFile({ members: 1 })

test('an unhealthy instance shows in the status without blocking a rollout, and `rollout accept` skips the trial', async () => {
  const rig = await startRolloutRig(cluster(), 'sick')
  await rig.set('one')
  const check = (name) => ['--check', `cmd:! test -e ${name}.sick`, '--check-interval', '100ms']
  const copies = await Promise.all(['a', 'b'].map((name) => rig.env(name, ...check(name), '--start-timeout', '5s')))
  await writeFile(join(rig.folder, 'a.sick'), '')
  await rig.until({ copies: [{ state: 'unhealthy' }, { state: 'up to date' }] })
  expect(await rig.apply('two', '--revert-on-failure')).toMatch(/complete.*exit 0/s)
  await expect.poll(() => copies.map(rig.runs)).toEqual(['one two', 'one two'])
  expect(await rig.muster('rollout', 'accept', 'sick')).toMatch(/no version waits.*exit 1/s)

  await writeFile(join(rig.folder, 'b.sick'), '')
  await rig.until({ updated: 0 })
  await rig.set('three')
  expect(await rig.muster('rollout', 'accept', 'sick')).toMatch(/without a trial.*exit 0/s)
  await rig.until({ phase: 'done' })
  await expect.poll(() => copies.map((copy) => rig.runs(copy).split(' ').at(-1))).toEqual(['three', 'three'])
})

test('`rollout accept` applies an urgent change that is queued behind a long trial', async () => {
  const rig = await startRolloutRig(cluster(), 'urgent')
  await rig.set('one')
  const copy = await rig.env('a', '--settle', '1h')
  await rig.client.set('/urgent/other', 'x')
  await copy.untilOutput(/trying the new version/)
  await rig.set('two')
  expect(await rig.muster('rollout', 'accept', 'urgent')).toContain('exit 0')
  await rig.until({ phase: 'done' })
  await expect.poll(() => rig.runs(copy)).toMatch(/two$/)
})

test('a purge removes a secret from stored rollout versions, or reports the group that still uses it', async () => {
  const rig = await startRolloutRig(cluster(), 'purged')
  const everything = async () => {
    const tops = ['/_rollouts', '/_rollout_values', '/purged']
    return JSON.stringify(
      await Promise.all(
        tops.flatMap((top) => [rig.client.get(top, { recursive: true }), rig.client.history(top, { limit: 10_000 })]),
      ),
    )
  }
  await rig.set('one')
  await rig.client.set('/purged/up/password', 'hunter2')
  await rig.render('a', 'check_cmd = "! grep wrong {{.src}}"', ...rig.inGroup('a'))
  await rig.until({ updated: 1 })
  expect(await rig.apply('wrong', '--wait')).toContain('exit 5')
  expect(JSON.stringify(await rig.client.get('/_rollouts', { recursive: true }))).not.toContain('hunter2')
  expect(await everything()).toContain('hunter2')
  expect(await rig.muster('purge', '/purged/_value')).toContain('the rollout of purged still has an old value')

  await rig.client.delete('/purged/up/password')
  expect(await rig.muster('purge', '/purged/up/password')).toBe('Purged the history of /purged/up/password.\nexit 0')
  expect(await everything()).not.toContain('hunter2')
  expect(rig.runs(await rig.render('b', '', ...rig.inGroup('b')))).toBe('one')
  expect(await rig.apply('two', '--wait')).toMatch(/nothing checks the reload.*complete/s)
  expect(await everything()).not.toContain('hunter2')
})

test("a purge of a stopped group's old secret does not copy the new secret into its stored versions", async () => {
  const rig = await startRolloutRig(cluster(), 'retired')
  await rig.set('old-secret')
  const copy = await rig.env('a')
  process.kill(copy.pid, 'SIGTERM')
  await copy.exited
  const stored = async () => JSON.stringify(await rig.client.get('/_rollout_values/retired', { recursive: true }))
  await rig.muster('purge', '/retired')
  expect(await stored()).toContain('old-secret')
  await rig.set('new-secret')
  await rig.muster('purge', '/retired')
  expect(await stored()).not.toContain('secret')
  expect(rig.runs(await rig.env('b'))).toBe('new-secret')
})

test('a group of 1.3.0 and current agents stops bad changes, rolls out good ones, and shares the last good version', async () => {
  const old = await startRolloutRig(cluster(), 'mixed', await releasedProgram('muster'))
  const rig = await startRolloutRig(cluster(), 'mixed')
  await rig.set('one')
  const copies = [await old.env('b')]
  await rig.until({ updated: 1 })
  expect(await rig.apply('fatal', '--wait')).toMatch(/stopped at b.*exit 5/s)
  copies.push(await rig.env('a'))
  await rig.until({ copies: [{ state: 'held back' }, {}] })
  expect(await old.apply('two', '--wait')).toMatch(/complete.*exit 0/s)
  await rig.until({ updated: 2 })
  expect(await old.apply('fatal', '--revert-on-failure')).toMatch(/stopped at a.*Took back|Took back.*stopped at a/s)
  await expect.poll(() => copies.map(rig.runs)).toEqual(['one fatal one two', 'one two fatal two'])
})
