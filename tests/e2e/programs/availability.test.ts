/** Tests with real programs that a rollout does not take a service down. The agent simulation searches the same rule at length. */
import { expect, test } from 'vitest'
import { clusterOfFile } from '../../support/cluster.ts'
import { QUICKLY, startRunRig } from '../../support/run-rig.ts'

const cluster = clusterOfFile({ members: 1 })
const startsOf = ({ stdout }) => stdout.match(/(?<=^start )\w+/gm)?.join(' ')

test('a change waits for a copy that is being deployed, and then reaches both', async () => {
  const rig = await startRunRig(cluster(), 'deployed')
  const [a, b] = [await rig.copy('--id a'), await rig.copy('--id b')]
  await rig.passing(2)
  await expect
    .poll(async () => JSON.stringify(await rig.client.get('/_rollouts/deployed', { recursive: true })))
    .toContain('/size')
  a.mayFail().kill('SIGTERM')
  await a.exited
  await rig.set('two')
  await rig.rollout(/1 serving, and --min-healthy keeps 1; copies that have left/)
  expect(startsOf(b)).toBe('one')
  const next = await rig.copy('--id a')
  await rig.rollout(/done, version \w+ runs on 2 of 2/)
  expect([next, b].map(startsOf)).toEqual(['one two', 'one two'])
})

test('an outage of a dependency pauses a rollout, and restarts no copy', async () => {
  const rig = await startRunRig(cluster(), 'paused')
  const check = "--check 'cmd:! test -e away'"
  const copies = [await rig.copy(`--id a ${check} --settle 1h`), await rig.copy(`--id b ${check}`)]
  await rig.passing(2)
  await rig.set('two')
  await copies[0].untilOutput(/^start two/m)
  await rig.passing(2)
  await rig.run('touch away')
  await rig.rollout(/the rollout pauses/)
  await rig.run('rm away')
  await rig.passing(2)
  await rig.rollout(/rolling, version \w+ runs on 0 of 2 copies\n/)
  expect(copies.map(startsOf)).toEqual(['one two', 'one'])
})

test('a worker that has crashed needs attention, and a pipeline that waits for it fails', async () => {
  const rig = await startRunRig(cluster(), 'mailer')
  const worker = rig
    .start(`muster run mailer ${QUICKLY} -- sh -c 'until test -e crash; do sleep 0.05; done; exit 3'`)
    .mayFail()
  await rig.rollout(/done, version \w+ runs on 1 of 1/)
  await rig.run('touch crash')
  await worker.exited
  await expect.poll(() => rig.run('muster status || true')).toMatch(/Worker mailer is down.*crashed.*status 3/s)
  const said = await rig.run(
    'echo "value: two" >a.yaml; muster apply a.yaml --prefix /config/mailer --yes --wait 2>&1 || echo "exit $?"',
  )
  expect(said).toMatch(/no copy of mailer is left.*exit 5/s)
})
