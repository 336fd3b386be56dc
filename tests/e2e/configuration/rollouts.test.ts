/** Tests rollouts under failures other than the bad change itself. */
import { readFile, rm, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { NODE } from '../../support/child.ts'
import { clusterOfFile, startCluster } from '../../support/cluster.ts'
import { MUSTER, quoted } from '../../support/commands.ts'
import { memberArgs, planMembers } from '../../support/member-process.ts'
import { releasedProgram } from '../../support/release.ts'
import { startRolloutRig } from '../../support/rollout-rig.ts'
import { scratchDir, startChild } from '../../support/scratch.ts'
import { hasTerminals, Terminal } from '../../support/terminal.ts'

const cluster = clusterOfFile({ members: 1 })
const FOR_EVER = ['--settle', '1h']

async function begin(group) {
  const rig = await startRolloutRig(cluster(), group)
  await rig.set('one')
  return rig
}

test('render: a change that check_cmd rejects stays blocked after SIGHUP, while service instance updates still apply', async () => {
  const rig = await begin('checked')
  const copies = await Promise.all(
    ['a', 'b'].map((name) => rig.render(name, 'check_cmd = "! grep wrong {{.src}}"', ...rig.inGroup(name))),
  )
  const files = () =>
    Promise.all(['a', 'b'].map(async (name) => (await readFile(join(rig.folder, name, 'out'), 'utf8')).split('\n')[0]))
  await rig.until({ updated: 2 })
  const said = await rig.apply('wrong', '--wait', '--no-values')
  expect(said).toMatch(/stopped at a.*exit 5/s)
  expect(said).not.toContain('wrong')
  expect(await rig.apply('wrong', '--wait')).toMatch(
    /Nothing to change.*t.toml: check_cmd failed; see the log of that copy.*exit 5/s,
  )
  expect(copies[0].stderr).toMatch(/refusing the new version.*check_cmd.*wrong/)
  // With one more path it is in another lane.
  const resource = join(rig.folder, 'b/conf.d/t.toml')
  await writeFile(resource, (await readFile(resource, 'utf8')).replace('keys = [', 'keys = ["/more", '))
  for (const copy of copies) {
    process.kill(copy.pid, 'SIGHUP')
    await copy.untilOutput(/the directory was read again/)
  }
  await rig.client.set('/services/checked/1', 'x')
  await rig.client.set('/checked/up/1', 'y', { ttl: 600 })
  await expect.poll(files).toEqual(['one [x] [y]', 'one [x] [y]'])
  expect(copies[1].stderr).not.toContain('refusing')
  expect(await rig.apply('two', '--wait')).toMatch(/complete.*exit 0/s)
  expect(await files()).toEqual(['two [x] [y]', 'two [x] [y]'])
})

test('render --restart: a bad change is reverted, the canary recovers, and the stored bad values are deleted', async () => {
  const rig = await begin('restarted')
  const copy = await rig.render('a', '', '--restart', ...rig.inGroup('a'), ...FOR_EVER)
  const other = await rig.render('b', '', '--restart', ...rig.inGroup('b'))
  await rig.until({ updated: 2 })
  expect(await rig.apply('fatal', '--revert-on-failure')).toMatch(/Took back.*exit 5/s)
  await rig.until({ phase: 'done', updated: 2 })
  expect([copy, other].map(rig.runs)).toEqual(['one fatal one', 'one'])
  await expect
    .poll(async () => JSON.stringify(await rig.client.get('/_rollout_values/restarted', { recursive: true })))
    .not.toContain('fatal')
})

test('killing the coordinator during its own update stops the rollout, and a retry continues without it', async () => {
  const rig = await begin('killed')
  const a = await rig.env('a', ...FOR_EVER)
  const b = await rig.env('b')
  await rig.set('two')
  await a.untilOutput(/runs two/)
  process.kill(a.mayFail().pid, 'SIGKILL')
  rig.crash(a)
  await rig.until({ phase: 'stopped', failure: { copy: 'a' } })
  expect(rig.runs(b)).toBe('one')
  expect(await rig.muster('rollout', 'retry', 'killed')).toContain('exit 0')
  await rig.until({ phase: 'done', updated: 1 })
  expect(rig.runs(b)).toBe('one two')
})

test('an instance that becomes unhealthy after its update stops the rollout, and one that still works is not restarted', async () => {
  const rig = await begin('late')
  const copies = [
    await rig.env('a', '--check', 'cmd:! test -e sick', '--check-interval', '50ms'),
    await rig.env('b', ...FOR_EVER),
    await rig.env('c'),
  ]
  await rig.set('two')
  await copies[1].untilOutput(/runs two/)
  await writeFile(join(rig.folder, 'sick'), '')
  await rig.until({ failure: { copy: 'a', reason: expect.stringContaining('health check') } })
  await rm(join(rig.folder, 'sick'))
  await rig.until({ copies: [{ state: 'refused' }, { state: 'held back' }, { state: 'held back' }] })
  expect(copies.map(rig.runs)).toEqual(['one two one', 'one two', 'one'])
  await rig.muster('revert', '/late')
  await rig.until({ phase: 'done', updated: 3 })
  expect(copies.map(rig.runs)).toEqual(['one two one', 'one two one', 'one'])
})

test('apply, while waiting for one group, detects a late rejection in another group that had finished', async () => {
  const rig = await begin('twice')
  const sleeping = (path, ...words) => rig.start('env', path, ...words, '--', 'sleep', '600')
  const write = (text) => writeFile(join(rig.folder, 'app.yaml'), text)
  const apply = ['apply', 'app.yaml', '--prefix', '/twice']
  await write('_value: one\ndb: {pool: 1}')
  await rig.muster(...apply)
  const first = await rig.env('new')
  await rig.until({ phase: 'done', updated: 1 })
  first.mayFail().kill('SIGTERM')
  await first.exited
  // The old release does not follow the value that is going to be fatal.
  sleeping('/twice/db', ...rig.inGroup('old'))
  sleeping('/twice', '--group', 'twice-slow', '--wait', '10ms', ...FOR_EVER)
  for (const group of ['twice', 'twice-slow'])
    await expect.poll(() => rig.muster('rollout', 'status', group, '--json')).toMatch(/"done".*"updated":1/)
  await write('_value: fatal\ndb: {pool: 2}')
  const applying = rig.start(...apply, '--revert-on-failure', '--wait-timeout', '1m').mayFail()
  await applying.untilOutput(/^twice: version \w+ runs on 1 of 1/m)
  await rig.until({ paths: ['/twice/db'], phase: 'done' })
  const copy = await rig.env('new')
  expect(await applying.exited).toMatchObject({ code: 5 })
  expect(applying.stdout + applying.stderr).toContain('Took back')
  await expect.poll(() => rig.runs(copy)).toMatch(/^one fatal one/)
})

test('a revert ends a running trial at once, and the waiting apply exits with 5', async () => {
  const rig = await begin('reverted')
  const copy = await rig.env('a', ...FOR_EVER)
  await rig.until({ updated: 1 })
  const applying = rig.apply('two', '--revert-on-failure')
  await copy.untilOutput(/runs two/)
  expect(await rig.apply('two', '--wait-timeout', '100ms')).toMatch(/has not ended.*exit 5/s)
  await rig.muster('revert', '/reverted')
  expect(await applying).toMatch(/a later change has replaced this one.*exit 5/s)
  await expect.poll(() => rig.runs(copy)).toBe('one two one')
  expect(await rig.apply('one', '--group', 'misspelt')).toMatch(/no copy of misspelt.*exit 5/s)
})

test('neither startup nor a revert waits for the --wait debounce period', async () => {
  const rig = await begin('hurried')
  const first = await rig.env('a', '--wait', '1h')
  process.kill(first.pid, 'SIGTERM')
  await first.exited
  await rig.set('two')
  const copy = await rig.env('b', '--wait', '1h', ...FOR_EVER)
  await copy.untilOutput(/runs two/)
  await rig.muster('revert', '/hurried')
  await expect.poll(() => rig.runs(copy)).toBe('two one')
})

test('a group whose first version crashes the program moves on to the next version', async () => {
  const rig = await startRolloutRig(cluster(), 'unborn')
  await rig.set('fatal')
  expect((await (await rig.env('a')).exited).code).toBe(3)
  await rig.set('one')
  const copies = await Promise.all(['a', 'b'].map((name) => rig.env(name)))
  await expect.poll(() => copies.map((copy) => rig.runs(copy).split(' ').at(-1))).toEqual(['one', 'one'])
  await rig.until({ phase: 'done', updated: 2 })
})

test('with the store down, an instance still rolls back, and its cache never holds a version under trial', async () => {
  const own = await startCluster({ members: 1 })
  const rig = await startRolloutRig(own, 'away')
  await rig.set('one')
  const words = (name) => [...rig.inGroup(name), ...FOR_EVER, '--restart', '--cache-dir', 'cache']
  const copy = await rig.render('a', '', ...words('a'))
  await rig.set('two')
  await copy.untilOutput(/runs two/)
  await (await own.leader()).kill()
  expect(rig.runs(await rig.render('a', '', ...words('b')))).toBe('one')
  rig.crash(copy)
  await expect.poll(() => rig.runs(copy)).toBe('one two one')
})

test('the documented permissions suffice for a rollout, and an instance that lacks them logs which it needs', async () => {
  const rig = await startRolloutRig(await startCluster({ members: 1 }), 'web')
  const asRoot = async (line) => expect(await rig.muster('-u', 'root:secret', ...line.split(' '))).toContain('exit 0')
  await rig.set('one')
  await asRoot('user add root:secret')
  for (const name of ['copy', 'ci'])
    for (const line of [`user add ${name}:secret`, `role add ${name}`, `user grant ${name} --roles ${name}`])
      await asRoot(line)
  for (const line of [
    'auth enable',
    'role grant copy --path /web* --read',
    'role grant ci --path /web/* --rw',
    'role grant ci --path /_rollouts/web/* --read',
  ])
    await asRoot(line)
  const copy = rig.start(
    '-u',
    'copy:secret',
    'env',
    '/web',
    ...rig.inGroup('a'),
    '--',
    'sh',
    '-c',
    'echo runs $_VALUE; exec sleep 600',
  )
  await copy.untilOutput(/the user has to read and write \/_rollouts\/web\/\* and \/_rollout_values\/web\/\*/)
  for (const top of ['_rollouts', '_rollout_values']) await asRoot(`role grant copy --path /${top}/web/* --rw`)
  await copy.untilOutput(/runs one/)
  expect(await rig.apply('two', '-u', 'ci:secret', '--group', 'web')).toMatch(/complete.*exit 0/s)
  expect(rig.runs(copy)).toBe('one two')
})

test.skipIf(!hasTerminals())(
  'on a terminal, revert shows the latest configuration change and prompts for confirmation',
  async () => {
    const rig = await begin('asked')
    await rig.set('two')
    await rig.client.set('/asked/leader', 'a', { ttl: 600 })
    for (const [answer, status, value] of [
      ['n', 1, 'two'],
      ['y', 0, 'one'],
    ]) {
      const terminal = new Terminal(`${quoted(NODE, MUSTER)} revert /asked`, { MUSTER_ENDPOINTS: cluster().urls[0] })
      await terminal.untilShown(/"note".*_value: two -> one.*Make 1 change\? \[y\/N\]/s)
      terminal.type(`${answer}\n`)
      expect([await terminal.exited, (await rig.client.get('/asked/_value')).value]).toEqual([status, value])
    }
    expect((await rig.client.get('/asked/leader')).value).toBe('a')
  },
)

test('documents and rollout groups work with a 1.3.0 member and the 1.3.0 CLI', async () => {
  const program = await releasedProgram('musterd')
  const [spec] = await planMembers(['old'], await scratchDir())
  await startChild(NODE, [program, ...memberArgs(spec)]).untilOutput(/^musterd is ready: /m)
  const url = `http://127.0.0.1:${spec.clientPort}`
  const rig = await startRolloutRig({ urls: [url] }, 'old')
  const old = async (...words) => {
    const child = startChild(NODE, [program.replace(/musterd(\.\w+)$/, 'muster$1'), '--endpoints', url, ...words], {
      cwd: rig.folder,
    })
    await child.exited
    return child.stdout
  }
  await writeFile(join(rig.folder, 'a.yaml'), '_value: one\nl: [1, ~]\nexample.com/scrape: true\n')
  const applying = ['apply', 'a.yaml', '--prefix', '/old', '--prune']
  expect(await old(...applying)).toContain('Made 4 changes')
  expect(await rig.muster(...applying, '--dry-run')).toBe('Nothing to change in /old.\nexit 0')
  expect(await old(...applying)).toBe('Nothing to change in /old.\n')
  expect((await rig.client.document('/old')).value).toEqual({ _value: 'one', l: [1, null], 'example.com/scrape': true })
  const copy = await rig.env('a')
  await rig.until({ updated: 1 })
  expect(await rig.apply('fatal', '--revert-on-failure')).toMatch(/Took back.*exit 5/s)
  await expect.poll(() => rig.runs(copy)).toBe('one fatal one')
})
