/** Tests how a member treats its folder from `muster init` over restarts: which files it keeps, and with which data it starts. */
import { X509Certificate } from 'node:crypto'
import { once } from 'node:events'
import { cpSync, existsSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { createServer, get } from 'node:http'
import { join } from 'node:path'
import pino from 'pino'
import { request } from 'undici'
import { expect, onTestFinished, test } from 'vitest'
import { restore } from '../../../src/disk/backup/restore.ts'
import { markFoundedOnResponse } from '../../../src/init/mark-founded.ts'
import { loadConfig } from '../../../src/server/config/load.ts'
import { examineFolder, KEPT_FOLDER_FILE } from '../../../src/server/config/member-folder.ts'
import { FolderKeeper } from '../../../src/server/folder/folder-keeper.ts'
import { startMember } from '../../../src/server/start/start-member.ts'
import { freePort } from '../../support/free-port.ts'
import { initOffline } from '../../support/init-in-process.ts'
import { scratchDir } from '../../support/scratch.ts'
import { visit } from '../../support/tls-rig.ts'

/** A machine with the folder `etc` and the directory `data`, for a cluster of one member. */
async function machine() {
  const root = await scratchDir()
  const path = (...parts) => join(root, ...parts)
  const spec = { name: 'a', host: '127.0.0.1', clientPort: await freePort(), peerPort: await freePort() }
  const create = (directory) => initOffline(path(directory), { kind: 'create', specs: [spec] })
  const copy = (from, to) => cpSync(path(from), path(to), { recursive: true })
  const config = () => loadConfig(['--config-file', path('etc'), '--data-dir', path('data')], {}).config
  const start = async () => {
    const member = await startMember(config(), pino({ level: 'silent' }), { isEmbedded: true })
    onTestFinished(() => member.stop())
    await member.ready
    return member
  }
  const serialIn = (folder) => new X509Certificate(readFileSync(path(folder, 'server.pem'))).serialNumber.toLowerCase()
  const served = async () => (await visit(spec.clientPort, { rejectUnauthorized: false })).serial
  const edit = (file, from, to) => writeFileSync(path(file), readFileSync(path(file), 'utf8').replace(from, to))
  return { path, create, copy, config, start, serialIn, served, edit }
}

test('a member restarts with the certificates and options that it accepted last, until a newer folder comes', async () => {
  const { path, create, copy, config, start, serialIn, served, edit } = await machine()
  await create('current')
  edit('current/admin/cluster.yaml', 'options: {}', 'options: { require-login: false }')
  await initOffline(path('current'), { kind: 'update' })
  copy('current', 'old')
  copy('current/a', 'etc')
  const member = await start()
  edit('current/admin/cluster.yaml', 'require-login: false', '')
  await initOffline(path('current'), { kind: 'replaceCa', step: 'now' })
  copy('current/a', 'etc')
  await expect.poll(served).toBe(serialIn('current/a'))
  await member.stop()

  copy('old/a', 'etc')
  expect(config().requireLogin).toBe(true)
  await start()
  expect(await served()).toBe(serialIn('current/a'))
  await initOffline(path('current'), { kind: 'renew' })
  copy('current/a', 'etc')
  await expect.poll(served).toBe(serialIn('current/a'))
})

test.for([
  ['name their folder', () => {}],
  ['are from 1.3.0, and name none', (data) => rmSync(join(data, KEPT_FOLDER_FILE))],
])("data that %s refuse another cluster's folder, and start again with their own", async ([, prepare]) => {
  const { path, create, copy, start } = await machine()
  await create('trial')
  await create('production')
  copy('trial/a', 'etc')
  await (await start()).stop()
  prepare(path('data'))
  if (existsSync(path('data', KEPT_FOLDER_FILE))) rmSync(path('etc/founded'))
  copy('production/a', 'etc')
  await expect(start()).rejects.toMatchObject({ code: 'MUSTER_FOLDER_MISMATCH' })
  copy('trial/a', 'etc')
  await start()
})

test('a member does not start after a failed restore, though its folder could found a cluster', async () => {
  const { path, create, copy, start } = await machine()
  await create('cluster')
  copy('cluster/a', 'etc')
  const options = {
    file: path('mistyped.snap'),
    dataDir: path('data'),
    members: [],
    name: 'a',
    token: 't',
    indexAhead: 0,
  }
  await expect(restore(options)).rejects.toThrow('mistyped.snap')
  await expect(start()).rejects.toMatchObject({ code: 'MUSTER_RESTORE_UNFINISHED' })
  rmSync(path('data/restoring'), { recursive: true })
  await start()
})

test.for([
  ['node:http', async (url) => (await once(get(url, { agent: false }), 'response'))[0].resume()],
  ['undici', async (url) => (await request(url, { reset: true })).body.dump()],
])(
  "the first response of a serving member through %s marks the admin folder and the members' folders",
  async ([, ask]) => {
    const { path, create } = await machine()
    await create('cluster')
    const server = createServer(({ url }, response) => response.writeHead(url.includes('waiting') ? 503 : 200).end())
    await once(server.listen(0, '127.0.0.1'), 'listening')
    onTestFinished(() => server.close())
    const { port } = server.address()
    const marked = () => ['admin', 'a'].map((name) => existsSync(path('cluster', name, 'founded')))
    markFoundedOnResponse(path('cluster'), [`http://127.0.0.1:${port}`])
    for (const target of ['/version', '/v2/keys/waiting', '/muster/v1/folder/generation'])
      await ask(`http://127.0.0.1:${port}${target}`)
    await ask(`http://localhost:${port}/v2/keys/of-another-cluster`)
    expect(marked()).toEqual([false, false])
    await ask(`http://127.0.0.1:${port}/v2/keys/k`)
    expect(marked()).toEqual([true, true])
  },
)

test('a folder that Windows has saved is the same generation', async () => {
  const { path, create } = await machine()
  await create('cluster')
  const { offered: clean } = examineFolder(path('cluster/a'), undefined)
  for (const name of readdirSync(path('cluster/a'))) {
    const text = readFileSync(path('cluster/a', name), 'utf8').replaceAll('\n', '\r\n')
    writeFileSync(path('cluster/a', name), `\ufeff${text}`, name.endsWith('.yaml') ? 'utf16le' : 'utf8')
  }
  expect(examineFolder(path('cluster/a'), clean)).toMatchObject({
    offered: { generation: { number: 1 } },
    refusal: undefined,
  })
})

test('options that a copy has cut short are named as the cause, and start no member', async () => {
  const { path, create, edit } = await machine()
  await create('cluster')
  const { offered: whole } = examineFolder(path('cluster/a'), undefined)
  edit('cluster/a/musterd.yaml', /.*/s, '')
  expect(examineFolder(path('cluster/a'), whole).refusal).toEqual({
    isForeign: false,
    reason: expect.stringMatching(/^musterd.yaml is not/),
  })
  expect(loadConfig(['--config-file', path('cluster/a')], {}).exit.stderr).toContain('musterd.yaml is incomplete')
})

test('a check of the folder during its first save does not report a failed disk', async () => {
  const { path, create } = await machine()
  await create('current')
  const keeper = new FolderKeeper(path('current/a'), await scratchDir(), pino({ level: 'silent' }))
  onTestFinished(() => keeper.close())
  await keeper.checkNow()
  for (let round = 0; round < 20; round++) {
    const binding = keeper.bindTo('c1').then(() => keeper.problem)
    const checking = keeper.checkNow().then(() => keeper.problem)
    expect(await Promise.all([binding, checking])).toEqual([undefined, undefined])
  }
})
