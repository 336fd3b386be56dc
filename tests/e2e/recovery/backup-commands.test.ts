/** Tests the error messages and safeguards of the snapshot commands, and the etcdctl-compatible `backup` command. */
import { readdir, readFile, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { snapshotName } from '../../../src/disk/backup/folder.ts'
import { NODE } from '../../support/child.ts'
import { MUSTER, MUSTERD } from '../../support/commands.ts'
import { curl } from '../../support/curl.ts'
import { freePort } from '../../support/free-port.ts'
import { savedSnapshot } from '../../support/saved-snapshot.ts'
import { scratchDir, startChild } from '../../support/scratch.ts'
import { ended, muster, put, startMember } from '../../support/transfer-command.ts'

async function switchUsersOn(url: string): Promise<void> {
  await curl('-X', 'PUT', `${url}/v2/auth/users/root`, '-d', '{"user":"root","password":"pw"}')
  await curl('-X', 'PUT', `${url}/v2/auth/roles/guest`, '-d', '{"role":"guest"}')
  await curl('-X', 'PUT', `${url}/v2/auth/enable`)
}

test('export and backup never mix up two clusters, and importing protected keys without auth needs --allow-public', async () => {
  const source = await startMember()
  const target = await startMember()
  await put(source.url, '/a', 'value=1')
  await switchUsersOn(source.url)
  const folder = await scratchDir()
  const [keys, snapshot] = [join(folder, 'keys.jsonl'), join(folder, 'backup.snap')]
  const asRoot = ['--username', 'root:pw', '--endpoints', source.url]
  const exported = await ended(muster('export', '-o', keys, ...asRoot))
  expect(exported).toMatchObject({ code: 0, stderr: expect.stringContaining('users and roles are not in an export') })
  const saved = await ended(muster('snapshot', 'save', snapshot, ...asRoot))
  expect(saved).toMatchObject({ code: 0, stderr: '' })
  const live = ['--from', source.url, '--from-username', 'root:pw', '--once']
  for (const words of [[keys], [snapshot], live]) {
    const refused = await ended(muster('import', ...words, '--to', target.url))
    expect(refused).toMatchObject({ code: 1, stderr: expect.stringMatching(/UNPROTECTED\)\nNothing was written/) })
  }
  expect(await curl(`${target.url}/v2/keys/a`)).toContain('Key not found')
  const part = [snapshot, '--prefix', '/a', '--to-prefix', '/b', '--to', target.url]
  expect((await ended(muster('import', ...part, '--allow-public'))).code).toBe(0)
  expect(await curl(`${target.url}/v2/keys/b`)).toContain('"value":"1"')

  await switchUsersOn(target.url)
  expect((await ended(muster('import', keys, '--to', target.url, '--username', 'root:pw'))).code).toBe(0)

  const before = await readFile(keys, 'utf8')
  const other = await ended(muster('export', '-o', keys, '--username', 'root:pw', '--endpoints', target.url))
  expect(other).toMatchObject({ code: 0, stderr: expect.stringContaining('kept') })
  expect(await readFile(join(folder, 'keys.former.jsonl'), 'utf8')).toBe(before)
  const mistaken = ['--data-dir', target.spec.dataDir, '--backup-dir', join(folder, 'copy'), ...asRoot]
  expect(await ended(muster('backup', ...mistaken))).toMatchObject({
    code: 1,
    stderr: expect.stringContaining(`${target.spec.dataDir} belongs to cluster`),
  })
  expect(await readdir(join(folder, 'copy'))).toEqual([])
})

test('scheduled snapshots retry while the cluster is unreachable, and --keep removes old ones', async () => {
  const folder = join(await scratchDir(), 'backups')
  const nobody = `http://127.0.0.1:${await freePort()}`
  const failing = muster('snapshot', 'save', folder, '--every', '1s', '--endpoints', nobody)
  await failing.untilOutput(/the next attempt is in 1 s: .*\(MUSTER_CLIENT_UNREACHABLE\)[\s\S]*the next attempt/)
  failing.kill('SIGTERM')
  expect((await failing.exited).code).toBe(0)
  expect(await readdir(folder)).toEqual([])

  const { url } = await startMember()
  const saving = muster('snapshot', 'save', folder, '--every', '1s', '--keep', '2', '--endpoints', url)
  await saving.untilOutput(/removed muster-.*snap[\s\S]*removed muster-/)
  saving.kill('SIGTERM')
  expect((await saving.exited).code).toBe(0)
  const kept = await readdir(folder)
  expect(kept.filter((name) => name.endsWith('.snap')).length).toBeGreaterThanOrEqual(2)
  expect(kept.length).toBeLessThanOrEqual(3)
})

test('--keep retains the last snapshot of a previous cluster id, and reports that even with --json', async () => {
  const folder = await scratchDir()
  const { bytes } = await savedSnapshot(() => {})
  for (const wallMs of [0, 1000]) await writeFile(join(folder, snapshotName(wallMs)), bytes)
  const { url } = await startMember()
  const saved = await ended(muster('snapshot', 'save', folder, '--keep', '1', '--json', '--endpoints', url))
  const former = 'muster-1970-01-01T00-00-01Z.former.snap'
  expect(saved.code).toBe(0)
  expect(saved.stderr).toMatch(new RegExp(`the cluster id changed from c1 to \\w+: kept ${join(folder, former)}`))
  expect((await readdir(folder)).sort()).toEqual([former, expect.stringMatching(/^muster-2.*Z\.snap$/)])
})

test('a restore without a peer URL warns about the default URL, and the suggested member update works', async () => {
  const folder = await scratchDir()
  const [file, dataDir] = [join(folder, 'x.snap'), join(folder, 'data')]
  const source = await startMember()
  await ended(muster('snapshot', 'save', file, '--endpoints', source.url))
  const { code, stderr } = await ended(muster('snapshot', 'restore', file, '--data-dir', dataDir))
  expect(code).toBe(0)
  expect(stderr).toMatch(/default peer URL http:\/\/localhost:2380.*--initial-advertise-peer-urls/)
  const id = /muster member update (\w+) /.exec(stderr)?.[1] ?? ''

  const [url, peer] = [`http://127.0.0.1:${await freePort()}`, `http://127.0.0.1:${await freePort()}`]
  const urls = ['--listen-peer-urls', peer, '--listen-client-urls', url, '--advertise-client-urls', url]
  await startChild(NODE, [MUSTERD, '--data-dir', dataDir, ...urls]).untilOutput(/^musterd is ready: /m)
  expect((await ended(muster('member', 'update', id, peer, '--endpoints', url))).code).toBe(0)
  expect(await curl(`${url}/v2/members`)).toContain(`"peerURLs":["${peer}"]`)
})

test('snapshot commands report missing or damaged files and invalid arguments in one line', async () => {
  const folder = await scratchDir()
  const said = async (...words: readonly string[]) => {
    const { code, stderr } = await ended(muster('snapshot', ...words))
    return `${code} ${stderr.split('\n', 1)[0]}`
  }
  const none = join(folder, 'none.snap')
  expect(await said('status', none)).toMatch(/^1 muster: ENOENT/)
  expect(await said('show', MUSTER, '/a')).toMatch(/^1 muster: .* is no whole snapshot: .*\(MUSTER_BACKUP_DAMAGED\)$/)
  expect(await said('save', none, '--every', 'soon')).toMatch(/^2 error: invalid value "soon" for flag -every/)
  const lacking = ['restore', none, '--name', 'm1', '--initial-cluster', 'm2=http://127.0.0.1:2380']
  expect(await said(...lacking)).toMatch(/^1 muster: couldn't find local name "m1"/)
})

test('backup creates a data directory that musterd can start from, like etcdctl backup', async () => {
  const member = await startMember()
  await put(member.url, '/a', 'value=1')
  const directory = join(await scratchDir(), 'today')
  const words = ['--endpoints', member.url, '--data-dir', member.spec.dataDir]
  const made = await ended(muster('backup', ...words, '--backup-dir', directory))
  expect(made).toEqual({ code: 0, stdout: '', stderr: '' })
  expect(await readdir(directory)).toEqual(['db'])
  const again = await ended(muster('backup', ...words, '--backup-dir', directory))
  expect(again).toMatchObject({ code: 1, stderr: expect.stringContaining('holds data already') })

  const url = `http://127.0.0.1:${await freePort()}`
  const peer = `http://127.0.0.1:${await freePort()}`
  const begun = startChild(NODE, [
    MUSTERD,
    ...['--data-dir', directory, '--force-new-cluster', '--listen-peer-urls', peer],
    ...['--listen-client-urls', url, '--advertise-client-urls', url],
  ])
  await begun.untilOutput(/^musterd is ready: /m)
  expect(await curl(`${url}/v2/keys/a`)).toContain('"value":"1"')
})
