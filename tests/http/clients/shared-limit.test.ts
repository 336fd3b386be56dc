/** Tests that one client cannot exhaust a shared limit, and that the status identifies the client. */
import { PassThrough } from 'node:stream'
import { expect, onTestFinished, test } from 'vitest'
import { renderClients } from '../../../bin/muster/cluster/status-clients.ts'
import { SILENT_LOG } from '../../../src/agents/log.ts'
import { SharedLimit } from '../../../src/http/clients/shared-limit.ts'
import { ConnectionLimit } from '../../../src/http/connections/connection-limit.ts'
import { eventually } from '../../support/eventually.ts'
import { requestText, startHttp } from '../../support/http-member.ts'

const takes = (limit, addresses) =>
  [...addresses].filter((remoteAddress) => limit.tryAcquire({ remoteAddress })).join('')

test('when one client uses the whole limit, other clients may exceed it by a quarter', () => {
  const limit = new SharedLimit(8)
  expect(takes(limit, 'aaaaaaaaabcd')).toBe('aaaaaaaabc')
  limit.release({ remoteAddress: 'b' })
  expect(takes(limit, 'ad')).toBe('d')
})

test('the limit cannot be exceeded when clients use equal shares', () => {
  expect(takes(new SharedLimit(8), 'aabbccdde')).toBe('aabbccdd')
})

test('closes the oldest connection of a client that holds all connections to admit a new client', () => {
  const limit = new ConnectionLimit({ connectionsMax: 4, openFilesMax: Infinity }, SILENT_LOG)
  const sockets = [...'aaaaabb'].map((remoteAddress) => Object.assign(new PassThrough(), { remoteAddress }))
  for (const socket of sockets) limit.admit(socket)
  expect(sockets.map(({ destroyed, remoteAddress }) => (destroyed ? '-' : remoteAddress)).join('')).toBe('-aaa-b-')
  expect(limit.open).toBe(4)
})

test('the client status reports which client was rejected and by which limit', async () => {
  const http = await startHttp({ limits: { watchersMax: 1 } })
  onTestFinished(() => http.close())
  await http.ask('PUT', '/v2/keys/a', 'value=x')
  const watcher = await http.connect()
  watcher.send(requestText('GET', '/v2/keys/a?wait=true'))
  await eventually('the watch', () => http.server.watchers === 1)
  await http.ask('GET', '/v2/keys/a?wait=true')
  const clients = JSON.parse((await http.ask('GET', '/muster/v1/clients')).body)
  expect(clients.busiest).toEqual([{ address: '127.0.0.1', requests: 4, refused: 1, limit: 'watchersMax' }])
  expect(renderClients({ members: [{ name: 'm1', clients }] }, false)).toMatch(
    /^m1 +127.0.0.1 +- +[\d.]+ +1 +watchersMax$/m,
  )
})
