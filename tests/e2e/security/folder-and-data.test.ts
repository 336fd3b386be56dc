import { expect, test } from 'vitest'
import { initCluster, seatOf, stop } from '../../support/init-cluster.ts'

const READY = /^musterd is ready/m

/** Leaves the data of a lone member, as the Debian package starts one. It is killed, so its writes are only in its log. */
async function loneData({ start, run }, directory, commands = 'true') {
  const { port, peerPort } = await seatOf('')
  const url = `http://127.0.0.1:${port}`
  const member = start(
    `exec musterd --data-dir ${directory} --listen-client-urls ${url} --advertise-client-urls ${url} --listen-peer-urls http://127.0.0.1:${peerPort}`,
  )
  await member.untilOutput(READY)
  await run(`export MUSTER_CONNECTION= MUSTER_ENDPOINTS=${url}; ${commands}`)
  member.kill('SIGKILL')
  await member.exited
}

test('an init folder replaces an empty single-member data directory, but refuses to start or restore over one with keys', async () => {
  const site = await initCluster()
  const { run, refusal, startMembers } = site
  await loneData(site, 'muster-cluster/a/data')
  await loneData(site, 'muster-cluster/c/data', 'muster snapshot save empty.snap; muster set /precious 1')
  const [a] = await startMembers(['a', 'b'])
  expect(await run('muster member list | wc -l')).toBe('3\n')
  expect(await refusal('musterd --config-file muster-cluster/c')).toMatch(/snapshot save.*MUSTER_FOLDER_MISMATCH/)
  expect(await refusal('muster snapshot restore empty.snap --config-file muster-cluster/c')).toContain(
    'MUSTER_RESTORE_OVER_DATA',
  )
  await loneData(site, 'muster-cluster/c/data', 'muster get /precious')
  await stop(a)
  expect(await refusal('musterd --config-file muster-cluster/c --data-dir muster-cluster/a/data')).toContain(
    'MUSTER_FOLDER_MISMATCH',
  )
})

test('a cluster grown from one member cannot bootstrap twice, and a restore keeps the current root token valid', async () => {
  const { run, refusal, spawn, startMembers, healthy } = await initCluster(['a'])
  const members = await startMembers()
  await run(
    `cp -a muster-cluster/a outdated; rm -r outdated/data; muster set /k v; muster init --add ${(await seatOf('b')).word}`,
  )
  members.push(...(await startMembers(['b'])))
  const { id } = JSON.parse(await run('muster whoami --json')).token
  await run(
    `muster snapshot save before.snap; muster token add root --out $MUSTER_CONNECTION; muster token revoke ${id}; muster snapshot save after.snap`,
  )
  await Promise.all(members.map(stop))
  await run('rm -r muster-cluster/?/data')
  for (const words of ['outdated --damaged-data rejoin', 'muster-cluster/a'])
    expect(await refusal(`musterd --config-file ${words}`)).toContain('snapshot restore --config-file')
  const waiting = spawn('a', '--damaged-data rejoin')
  await waiting.untilOutput(/waits to rejoin .*use muster snapshot restore/)
  await stop(waiting)
  expect(await run('muster snapshot restore after.snap --config-file outdated 2>&1')).toContain(`${id} was not added`)
  for (const name of ['a', 'b'])
    expect(await run(`muster snapshot restore before.snap --config-file muster-cluster/${name}`)).toContain(
      `${id}  root`,
    )
  await startMembers(['a', 'b'])
  await healthy()
  expect(await run('muster get /k')).toBe('v\n')
})

test.for([
  ['it has users and is restored from a backup', 'muster service add shop', true],
  [
    'it kept guest access and is restored from a backup',
    'muster user add root:pw; muster auth enable --keep-guest-access',
    true,
  ],
  ['it has users and keeps its data directory', 'muster service add shop', false],
])(
  'guests lose access when an insecure cluster restarts with a folder from muster init (%s)',
  async ([, commands, isRestored]) => {
    const site = await initCluster(['a'])
    const { run, refusal, startMembers, connect } = site
    await loneData(
      site,
      isRestored ? 'plain' : 'muster-cluster/a/data',
      `muster set /k v; ${commands}; muster -u root:pw snapshot save plain.snap`,
    )
    if (isRestored)
      expect(await run('muster snapshot restore plain.snap --config-file muster-cluster/a 2>&1')).toContain(
        'guests have no rights',
      )
    await startMembers()
    expect(await refusal('muster auth disable')).toContain('--enforce-login')
    await expect(connect(undefined, { auth: undefined }).get('/k')).rejects.toMatchObject({ status: 401 })
    expect(await run('muster get /k')).toBe('v\n')
  },
)
