/** Smoke tests for each command whose other tests are not in the quick suite. The tests share one member. */
import { Resolver } from 'node:dns/promises'
import { writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { startServer } from '../../../src/entry/server.ts'
import { runMuster, startMuster } from '../../support/agent-process.ts'
import { NODE } from '../../support/child.ts'
import { clusterOfFile } from '../../support/cluster.ts'
import { MUSTERD } from '../../support/commands.ts'
import { eventually } from '../../support/eventually.ts'
import { freePort } from '../../support/free-port.ts'
import { startChild } from '../../support/scratch.ts'

const dnsPort = await freePort()
const cluster = clusterOfFile({ members: 1, args: ['--listen-dns', `127.0.0.1:${dnsPort}`] })
const run = (...args: string[]) => runMuster(cluster().folder, cluster().urls, args)
const start = (...args: string[]) => startMuster(cluster().folder, cluster().urls, args)
const read = async (key: string, url = cluster().urls[0]) => (await cluster().client.get(url, key)).body?.node?.value
const write = (key: string, value: string) => cluster().client.put(cluster().urls[0], key, { value })

test('a file is applied, exported, found in the history and reverted', async () => {
  await write('/app/db/host', 'db1')
  const file = join(cluster().folder, 'app.yaml')
  await writeFile(file, 'db:\n  host: db2\n')
  const log = [await run('apply', file, '--prefix', '/app', '--yes')]
  expect(JSON.parse(await run('export', '--prefix', '/app', '--format', 'json'))).toEqual({ db: { host: 'db2' } })
  expect(await run('history', '/app')).toContain('/app/db/host')
  expect(await run('revert', '/app', '--dry-run', '--values')).toContain('db2 -> db1')
  log.push(await run('history', '/app', '--json', '--no-values'), await run('revert', '/app'))
  for (const text of log) expect(text).toMatch(/^(?!.*db[12]).*\/app\/db\/host/s)
  expect(await read('/app/db/host')).toBe('db1')
})

test('a registered service is listed, resolved, reached through the ambassador and drained', async () => {
  // The member itself is the service.
  const { host, port } = new URL(cluster().urls[0])
  const [ownDnsPort, front] = [await freePort(), `127.0.0.1:${await freePort()}`]
  start('register', 'web', '--id', 'a', '--host', '127.0.0.1', '--port', port)
  start('dns', '--listen', `127.0.0.1:${ownDnsPort}`)
  start('ambassador', 'web', '--listen', front)
  await eventually('the instance', () => read('/services/web/a'))
  expect(await run('discover', 'web')).toContain(host)
  for (const at of [dnsPort, ownDnsPort]) {
    const resolver = new Resolver()
    resolver.setServers([`127.0.0.1:${at}`])
    expect(await eventually('an answer', () => resolver.resolve4('web.service.muster'))).toEqual(['127.0.0.1'])
  }
  expect(await eventually('the ambassador', () => read('/services/web/a', `http://${front}`))).toBe(host)
  await run('drain', 'web')
  await expect.poll(() => read('/services/web/a')).toBeUndefined()
})

test('a proxy forwards requests to a member', async () => {
  await write('/proxied', 'yes')
  const url = `http://127.0.0.1:${await freePort()}`
  const members = ['--initial-cluster', cluster().members[0].spec.initialCluster]
  startChild(NODE, [MUSTERD, '--proxy', 'on', '--listen-client-urls', url, ...members], { cwd: cluster().folder })
  expect(await eventually('the proxy', () => read('/proxied', url))).toBe('yes')
})

test('`muster backup` writes a data directory from which a server can serve the keys', async () => {
  await write('/saved', 'yes')
  const dataDir = join(cluster().folder, 'backup')
  await run('backup', '--backup-dir', dataDir)
  await using server = await startServer({ dataDir })
  expect(await read('/saved', server.url)).toBe('yes')
})

test('a member is added, listed and removed', async () => {
  const peer = `http://127.0.0.1:${await freePort()}`
  expect(await run('member', 'add', 'm2', peer)).toContain(`m2=${peer}`)
  const [, id] = /^(\w+)\[unstarted\]/m.exec(await run('member', 'list')) ?? []
  await run('member', 'remove', id)
  expect(await cluster().client.json(cluster().urls[0], '/v2/members')).toMatchObject({ members: [{ name: 'm1' }] })
})
