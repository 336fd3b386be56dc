/**
 * Tests the default protections of real members and proxies against untrusted clients: web pages that reach a loopback port, and a peer
 * port that is exposed to a network.
 */
import { request } from 'node:http'
import { expect, onTestFinished, test } from 'vitest'
import { NODE } from '../../support/child.ts'
import { MUSTERD } from '../../support/commands.ts'
import { freePort } from '../../support/free-port.ts'
import { MemberProcess, planMembers } from '../../support/member-process.ts'
import { scratchDir, startChild } from '../../support/scratch.ts'

async function startMember(args: readonly string[] = []): Promise<MemberProcess> {
  const [spec] = await planMembers(['solo'], await scratchDir(), args)
  if (spec === undefined) throw new Error('one name gives one member')
  const member = new MemberProcess(spec)
  onTestFinished(async () => void (await member.kill()))
  await member.start()
  return member
}

function statusOf(port: number, path: string, headers: Record<string, string>, method = 'GET'): Promise<number> {
  return new Promise((done, failed) => {
    const asked = request({ host: '127.0.0.1', port, path, method, headers, agent: false }, (answer) => {
      answer.resume()
      done(answer.statusCode ?? 0)
    })
    asked.on('error', failed).end()
  })
}

const pageAt = (host: string) => ({ host, origin: `http://${host}` })

test('a member rejects browser requests with an unknown Host header on both the client and peer ports', async () => {
  const member = await startMember(['--advertise-client-urls', 'http://solo.test:2379'])
  const { clientPort, peerPort } = member.spec
  expect(await statusOf(clientPort, '/v2/keys/k?value=1', pageAt('other.test'), 'PUT')).toBe(421)
  expect(await statusOf(clientPort, '/muster/v1/snapshot', pageAt('other.test'))).toBe(421)
  expect(await statusOf(clientPort, '/v2/keys/k', pageAt('solo.test'))).toBe(404)
  expect(await statusOf(clientPort, '/v2/keys/k', { host: 'other.test' })).toBe(404)
  expect(await statusOf(peerPort, '/muster/v1/peer/seat', pageAt('other.test'), 'POST')).toBe(404)
  expect(await statusOf(peerPort, '/muster/v1/peer/seat', { host: 'other.test' }, 'POST')).not.toBe(404)
  expect(member.output).not.toContain('the peer port is open')
})

test('a proxy rejects browser requests with an unknown Host header even if its member would accept them', async () => {
  const { spec } = await startMember(['--host-whitelist', '*'])
  expect(await statusOf(spec.clientPort, '/v2/keys/', pageAt('other.test'))).toBe(200)
  const port = await freePort()
  const proxy = startChild(NODE, [
    ...[MUSTERD, '--proxy', 'on', '--data-dir', await scratchDir(), '--initial-cluster', spec.initialCluster ?? ''],
    ...['--listen-client-urls', `http://127.0.0.1:${port}`, '--advertise-client-urls', 'http://proxy.test:2379'],
  ])
  await proxy.untilOutput(/^musterd is ready/m)
  expect(await statusOf(port, '/v2/keys/', pageAt('other.test'))).toBe(421)
  expect(await statusOf(port, '/v2/keys/', pageAt('proxy.test'))).toBe(200)
  expect(await statusOf(port, '/v2/keys/', { host: 'other.test' })).toBe(200)
})
