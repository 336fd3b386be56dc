/** Tests a stopped rollout in a production setup, with TLS and a service token, through the loss and restore of the cluster. */
import { expect, onTestFailed, test } from 'vitest'
import { eventually } from '../../support/eventually.ts'
import { initCluster, stop } from '../../support/init-cluster.ts'

const PROGRAM = 'echo "runs $VALUE"; [ "$VALUE" != fatal ] || exit 3; exec sleep 600'
const runs = ({ stdout }) => stdout.match(/(?<=^runs )\S*/gm)?.join(' ')

test('after a restore, a rejected version stays rejected for old and new instances, and the fix reaches all', {
  timeout: 180_000,
}, async () => {
  const { run, start, refusal, startMembers, healthy } = await initCluster(['a'])
  const apply = (value) => `echo 'value: ${value}' >web.yaml; muster apply web.yaml --prefix /config/web --wait`
  const startCopy = async (name) => {
    const copy = start(
      `exec muster --connection web.json env /config/web --group web --name ${name} --settle 1s --wait 10ms -- sh -c '${PROGRAM}'`,
    )
    onTestFailed(() => console.error(`--- ${name}\n${copy.stderr}`))
    await copy.untilOutput(/^runs /m)
    return copy
  }
  const [member] = await startMembers()
  await healthy()
  await run(`muster service add web --out web.json; ${apply('one')}`)
  const first = await startCopy('first')
  await eventually('its report', async () => (await run('muster rollout status')).includes('up to date'))
  expect(await refusal(apply('fatal'))).toContain('stopped at first')

  await run('muster snapshot save backup.snap')
  await stop(member)
  await run('rm -r muster-cluster/a/data; muster snapshot restore backup.snap --config-file muster-cluster/a')
  await startMembers()
  await healthy()
  const second = await startCopy('second')
  expect(await run(apply('two'))).toContain('The rollout is complete')
  await expect.poll(() => [first, second].map(runs)).toEqual(['one fatal one two', 'one two'])
})
