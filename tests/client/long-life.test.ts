/** Tests changes that a long-running client must survive: membership, passwords, certificates and members that become stale. */
import { rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { ClientCredentials } from '../../src/client/transport/credentials.ts'
import { TestAuthority } from '../support/certificates.ts'
import { eventually } from '../support/eventually.ts'
import { startHttp } from '../support/http-member.ts'
import { clientOf, startOdd } from '../support/odd-server.ts'
import { scratchDir } from '../support/scratch.ts'
import { startWithUsersOn } from '../support/users-on.ts'

test('uses an advertised URL only after verifying its cluster id, and sends no password to another cluster', async () => {
  const logins = []
  const serve = (clusterId, urls = []) =>
    startOdd((request, response) => {
      if (clusterId === 'other') logins.push(request.headers.authorization)
      response
        .setHeader('X-Etcd-Cluster-Id', clusterId)
        .end(JSON.stringify({ members: urls.map((url) => ({ clientURLs: [url] })) }))
    })
  const [member, stranger, fromSrv] = [await serve('ours'), await serve('other'), await serve('ours')]
  const balancer = await serve('ours', [stranger.url, member.url])
  const pinned = clientOf([balancer.url], { syncMs: 0 })
  const client = clientOf([balancer.url], { syncMs: undefined, auth: 'a:b', findEndpoints: async () => [fromSrv.url] })
  await eventually('a sync', () => client.endpoints.includes(member.url) && logins.length > 0)
  expect(client.endpoints).toEqual([balancer.url, fromSrv.url, member.url])
  expect([logins, pinned.endpoints]).toEqual([[undefined], [balancer.url]])
})

test('the client survives a password rotation, whether the password file or the cluster changes first', async () => {
  const users = await startWithUsersOn(['/app*'])
  const root = users.as('root:r')
  const change = (password) => root.request('PUT', '/v2/auth/users/al', { body: { user: 'al', password } })
  const passwordFile = join(await scratchDir(), 'password')
  writeFileSync(passwordFile, '\ufeffa\r\n')
  const client = clientOf([users.url], { auth: { username: 'al', passwordFile } })
  const verdicts = []
  const views = client.follow('/app', { onContact: (error) => verdicts.push(error?.login) })
  await views.next()
  await change('b')
  await root.set('/app/k', '1')
  await eventually('a refusal', () => verdicts.includes('refused'))
  writeFileSync(passwordFile, 'b')
  expect((await views.next()).value.nodes.get('/app/k').value).toBe('1')
  writeFileSync(passwordFile, 'c')
  await client.set('/app/k', '2')
  await change('c')
  await client.set('/app/k', '3')
  await expect(client.get('/secret')).rejects.toMatchObject({ status: 401, login: 'accepted' })
})

test('reloads TLS files only when the certificate and the key form a valid pair', async () => {
  const ca = new TestAuthority()
  const { certFile, keyFile, trustedCaFile: caFile } = await ca.writeSide(await scratchDir())
  const credentials = new ClientCredentials({ tls: { certFile, keyFile, caFile } })
  const before = credentials.tls()
  const { cert, key } = ca.issue()
  for (const step of [
    () => rmSync(certFile),
    () => writeFileSync(certFile, cert.slice(0, 99)),
    () => writeFileSync(certFile, cert),
  ]) {
    step()
    expect(credentials.tls()).toBe(before)
  }
  const nextCa = new TestAuthority().cert
  writeFileSync(keyFile, key)
  writeFileSync(caFile, nextCa)
  expect(credentials.tls()).toEqual({ cert, key, ca: nextCa })
})

test('reads and streams fail over from a member that reports itself as stale', async () => {
  const members = [await startHttp(), await startHttp()]
  const [stuck, current] = members
  for (const member of members) {
    onTestFinished(() => member.close())
    await member.ask('PUT', '/v2/keys/k', 'value=old')
  }
  const open = () =>
    clientOf(
      members.map(({ server }) => server.addresses()[0].origin),
      { order: 'given', leaderLookMs: 0 },
    )
  const views = open().follow('/k')
  await views.next()
  await eventually('the stream', () => stuck.server.watchers === 1)
  await current.ask('PUT', '/v2/keys/k', 'value=new')
  stuck.member.freshness = { ageMs: 6000, isStale: true }
  stuck.server.onStale()
  expect((await views.next()).value.nodes.get('/k').value).toBe('new')
  const reader = open()
  expect(await reader.get('/k')).toMatchObject({ value: 'new' })
  expect(await reader.get('/k')).not.toHaveProperty('stale')

  current.member.freshness = stuck.member.freshness
  expect(await open().get('/k'), 'none is fresh').toMatchObject({ stale: true })
  await expect(open().get('/none')).rejects.toMatchObject({ code: 100, stale: true })
})
