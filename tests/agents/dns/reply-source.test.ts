/** Tests that a server on the wildcard address replies from the address that was queried, even one that is added to the machine later. */
import { spawnSync } from 'node:child_process'
import { expect, test } from 'vitest'
import { NODE } from '../../support/child.ts'

/** A network of the test's own: nobody else reaches what listens at all its addresses. */
const ALONE = ['--map-root-user', '--net']
const hasNamespaces = spawnSync('unshare', [...ALONE, 'ip', 'link', 'set', 'lo', 'up']).status === 0

/** Prints from where each reply came, and the address that the responder was told. */
const SCRIPT = `
import { execSync } from 'node:child_process'
import { createSocket } from 'node:dgram'
import { once } from 'node:events'
import { readdirSync } from 'node:fs'
import { DnsSockets } from ${JSON.stringify(new URL('../../../src/agents/dns/sockets.ts', import.meta.url).href)}
execSync('ip link set lo up')
const responder = { respond: (packet, from, isTcp, to) => Buffer.from(packet + ' ' + from + ' ' + to) }
const servers = await Promise.all(['0.0.0.0', '::'].map((host) => DnsSockets.open({ host, port: 5353 }, responder)))
async function ask(...hosts) {
  const isSix = hosts[0].includes(':')
  const client = createSocket(isSix ? 'udp6' : 'udp4').bind(0, isSix ? '::1' : '127.0.0.1')
  const replies = []
  const all = new Promise((done) => client.on('message', (reply, { address }) => {
    if (replies.push(address + ': ' + reply) === hosts.length) done()
  }))
  for (const host of hosts) client.send('question', 5353, host)
  await all
  client.close()
  return replies
}
for (const host of ['127.0.0.1', '127.0.0.2', '127.0.0.2']) console.log(...(await ask(host)))
execSync('ip address add 10.7.0.1/32 dev lo && ip address add fd00::7/128 dev lo nodad')
for (const host of ['10.7.0.1', 'fd00::7', 'fd00::7']) console.log(...(await ask(host)))
const files = readdirSync('/proc/self/fd').length
for (let net = 1; net <= 5; net += 1) await ask(...Array.from({ length: 40 }, (_, at) => '127.1.' + net + '.' + (at + 1)))
console.log('bounded:', readdirSync('/proc/self/fd').length - files <= 64, ...(await ask('127.0.0.2')))
await Promise.all(servers.map((server) => server.close()))`

test.skipIf(!hasNamespaces)('a reply comes from the address that was queried (skipped without unshare and ip)', () => {
  const { status, stdout, stderr } = spawnSync('unshare', [...ALONE, NODE, '--input-type=module', '--eval', SCRIPT], {
    encoding: 'utf8',
    timeout: 18_000,
  })
  expect({ status, stderr }).toEqual({ status: 0, stderr: '' })
  const four = (host: string): string => `${host}: question 127.0.0.1 ${host}`
  expect(stdout.trimEnd().split('\n')).toEqual([
    ...['127.0.0.1', '127.0.0.2', '127.0.0.2', '10.7.0.1'].map(four),
    ...['fd00::7: question ::1 fd00::7', 'fd00::7: question ::1 fd00::7'],
    `bounded: true ${four('127.0.0.2')}`,
  ])
})
