import { expect, test } from 'vitest'
import { clusterOfFile, startCluster } from '../../support/cluster.ts'
import { confd } from '../../support/confdir.ts'
import { eventually } from '../../support/eventually.ts'
import { freePort } from '../../support/free-port.ts'
import { released } from '../../support/init-cluster.ts'
import { QUICKLY, startRunRig, WITNESS } from '../../support/run-rig.ts'

const cluster = clusterOfFile({ members: 1 })
const RESTARTED = 'start one unlisted, TERM unlisted, start two unlisted'

async function stop(copy) {
  process.kill(copy.pid, 'SIGTERM')
  return (await copy.exited).code
}

test.each(['outside', 'inside'])(
  'with register running %s env, a restart or stop drains the instance first and sends one signal',
  async (name) => {
    const rig = await startRunRig(cluster(), name)
    const lines = [
      `muster register ${name} --host 127.0.0.1 --port ${await freePort()} --check tcp --linger 500ms`,
      // Two equal signals can arrive as one. This way, a TERM shows that it has bypassed env.
      `muster env /config/${name} --wait 10ms --kill-signal INT`,
    ]
    const copy = rig.start([...(name === 'outside' ? lines : lines.reverse()), WITNESS].join(' -- '))
    await rig.passing(1)
    const beganMs = performance.now()
    await rig.set('two')
    await copy.untilOutput(/^INT/m)
    expect(performance.now() - beganMs).toBeGreaterThan(500)
    const restarted = RESTARTED.replace('TERM', 'INT')
    await rig.saw(copy, restarted)
    await rig.passing(1)
    expect(await stop(copy)).toBe(0)
    await rig.saw(copy, `${restarted}, INT unlisted`)
  },
)

test('no server process is left running when its start script crashes or muster is killed', async () => {
  const rig = await startRunRig(cluster(), 'orphans')
  // `exited` waits for all who share the output.
  expect((await (await rig.copy('', "sh -c 'sleep 600 & exit 4'")).exited).code).toBe(4)
  const copy = await rig.copy()
  await rig.passing(1)
  process.kill(copy.pid, 'SIGKILL')
  expect((await copy.exited).signal).toBe('SIGKILL')
})

test('a rollout does not restart the last healthy instance while the other is drained, and reports the wait', async () => {
  const rig = await startRunRig(cluster(), 'pair')
  const [a, b] = [await rig.copy('--id a --name a'), await rig.copy('--id b --name b')]
  await rig.passing(2)
  await rig.run('muster drain pair b')
  await rig.set('two')
  await rig.rollout(/on 1 of 2 copies; waiting for more healthy copies/)
  await rig.saw(a, 'start one unlisted')
  await rig.saw(b, RESTARTED)
  await rig.run('muster undrain pair b')
  await rig.saw(a, RESTARTED)
})

test('a worker without a port is not registered, and shares a rollout group with a 1.3.0 agent', async () => {
  const rig = await startRunRig(cluster(), 'worker')
  const old = rig.start(`${await released('muster')} env /config/worker --group worker --settle 1s -- ${WITNESS}`)
  await old.untilOutput(/start/)
  const copy = rig.start(`muster run worker ${QUICKLY} -- ${WITNESS}`)
  await copy.untilOutput(/^start/m)
  await rig.set('two')
  for (const one of [old, copy]) await rig.saw(one, RESTARTED)
  await rig.rollout(/done, version \w+ runs on 2 of 2/)
  expect(await rig.instances()).toEqual([])
})

test('a change to both files and variables causes one restart, and a file that fails check_cmd causes none', async () => {
  const rig = await startRunRig(cluster(), 'files')
  const folder = await confd('/config/files', '{{getv "/value"}}', 'check_cmd = "! grep wrong {{.src}}"')
  const copy = await rig.copy(`--confdir ${folder}`, `env FILE=${folder}/out ${WITNESS}`)
  await rig.passing(1)
  await rig.set('wrong')
  await rig.rollout(/refused: .*check_cmd failed/)
  await rig.client.set('/config/files/value', 'two', { ttl: 600 })
  await copy.untilOutput(/the new version works/)
  await rig.saw(copy, 'start one one unlisted, TERM unlisted, start two two unlisted')
})

test("a failed check's output goes to the agent's log, but not to the catalog or the rollout state", async () => {
  const rig = await startRunRig(cluster(), 'loud')
  const copy = await rig.copy("--check 'cmd:echo Zq9; exit 3' --start-timeout 100ms")
  await rig.rollout(/unhealthy: the health check failed: exit status 3/)
  await expect.poll(rig.instances).toMatchObject([{ check: 'command', reason: 'exit status 3' }])
  expect(copy.stderr).toContain('Zq9')
  for (const top of ['/services/loud/_meta', '/_rollouts/loud'])
    expect(JSON.stringify(await rig.client.get(top, { recursive: true }))).not.toContain('Zq9')
})

test('--reload-signal is sent when a file changes, but a key that no template uses still restarts the program', async () => {
  const rig = await startRunRig(cluster(), 'reloading')
  const folder = await confd('/config/reloading', '{{getv "/value"}}')
  const copy = await rig.copy(`--confdir ${folder} --reload-signal HUP`, `env FILE=${folder}/out ${WITNESS}`)
  await rig.passing(1)
  await rig.set('two')
  await copy.untilOutput(/the new version works/)
  await rig.set('x', 'other')
  await rig.saw(copy, 'start one one unlisted, HUP two, TERM unlisted, start two two unlisted')
})

test('with --reload-signal, a change of a file and of another variable is tried with a restart, and refused', async () => {
  const rig = await startRunRig(cluster(), 'mixed')
  await rig.set('info', 'level')
  const folder = await confd('/config/mixed', '{{getv "/level"}}')
  const copy = await rig.copy(`--confdir ${folder} --reload-signal HUP`, `env FILE=${folder}/out ${WITNESS}`)
  await rig.rollout(/done.* 1 of 1/)
  await rig.passing(1)
  await rig.run(`echo '{"level": "debug", "value": "fatal"}' >mixed.json`)
  await rig.run('muster apply mixed.json --prefix /config/mixed --yes')
  await rig.saw(copy, 'start one info unlisted, TERM unlisted, start fatal debug unlisted, start one info unlisted')
  await rig.rollout(/refused/)
})

test.each([
  ['default', '--start-timeout 1s', /refused: .*--start-timeout/],
  ['tcp', '--check tcp', /done.* 1 of 1/],
])(
  'an open port that no longer answers HTTP stops a rollout only without --check: %s',
  async (name, check, outcome) => {
    const rig = await startRunRig(cluster(), `check-${name}`)
    const copy = await rig.copy(check)
    await rig.passing(1)
    await rig.rollout(/done.* 1 of 1/)
    await rig.set('hangs')
    await copy.untilOutput(/refusing the new version|the new version works/)
    await rig.rollout(outcome)
  },
)

test('with the store down, a program keeps running, can restart from the cache, and registers once the store is back', async () => {
  const own = await startCluster({ members: 1 })
  const rig = await startRunRig(own, 'away')
  const flags = '--id a --cache-dir cache --shutdown-timeout 300ms'
  const first = await rig.copy(flags)
  await rig.passing(1)
  await own.members[0].kill()
  await first.untilOutput(/the store does not answer/)
  await rig.saw(first, 'start one unlisted')
  expect(await stop(first)).toBe(0)
  const second = await rig.copy(flags)
  await rig.saw(second, 'start one alone')
  await own.members[0].start()
  await eventually('its address', async () =>
    (await rig.client.get('/services/away/a')).value.endsWith(`:${second.port}`),
  )
  await rig.set('two')
  await rig.saw(second, 'start one alone, TERM unlisted, start two unlisted')
})

test('the program waits for a missing --config prefix, and a variable name collision stops the rollout', async () => {
  const rig = await startRunRig(cluster(), 'late')
  const copy = await rig.copy('--config /config/late/env')
  await copy.untilOutput(/not started yet: \/config\/late\/env does not exist/)
  await rig.set('two', 'env/value')
  await rig.saw(copy, 'start two unlisted')
  await rig.rollout(/1 of 1/)
  await rig.set('three', 'env/VALUE')
  await copy.untilOutput(/both give VALUE/)
  await rig.rollout(/refused/)
  await rig.saw(copy, 'start two unlisted')
})

test('invalid run, register and deregister commands fail with a specific error message', async () => {
  const { run, copy, passing } = await startRunRig(cluster(), 'wrong')
  await copy('--id a')
  await passing(1)
  for (const [line, message] of [
    ['run x --tag a -- true', /with 2: .*--tag needs --port/],
    ['run x --check /health -- true', /needs a whole address/],
    ['run x --reload-signal HUP -- true', /needs --confdir/],
    ['run x --allow-missing /other -- true', /not one of the prefixes/],
    ['run x --min-healthy 100% -- true', /below 100%/],
    ['run x --live /config/x/a -- true', /restart all copies at once/],
    [`run x --confdir ${await confd('/services/db', 'text')} -- true`, /restart all copies at once/],
    ['run x -- ./missing', /with 127: .*missing/s],
    ['register x --port 1 --permanent --check tcp', /nothing would run the check/],
    ['register wrong --port 1 --id a --permanent', /stop that agent/],
    ['deregister wrong', /stop that agent/],
    ['deregister nobody', /with 4/],
  ])
    await expect(run(`muster ${line}`)).rejects.toThrow(message)
})
