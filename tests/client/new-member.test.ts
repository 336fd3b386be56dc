/** Tests the commands for a new member, which `muster member add`, `muster init` and the console share. */
import { expect, test } from 'vitest'
import {
  defaultClientUrl,
  hasPeerAddress,
  initAddCommand,
  newMemberProblem,
  startCommand,
} from '../../src/client/cluster/new-member.ts'
import { commandLine } from '../../src/platform/shell-words.ts'

const member = (name: string) => ({
  id: `id-${name}`,
  name,
  peerURLs: [`http://${name}:2380`],
  clientURLs: [`https://${name}:2379`],
})
const D = { name: 'd', peerURLs: ['http://10.0.0.4:2380'], clientUrl: 'http://10.0.0.4:2379' }
const members = [member('a'), { id: 'new', name: '', peerURLs: D.peerURLs, clientURLs: [] }]

test('the start command lists every member once, and has the timing of the cluster', () => {
  const cluster = { members: [member('b c'), ...members], heartbeatMs: 300 }
  expect(startCommand(cluster, { ...D, name: "it's" }).map(commandLine)).toEqual([
    "musterd --name 'it'\\''s' --initial-cluster-state existing",
    "--initial-cluster 'b c=http://b c:2380,a=http://a:2380,it'\\''s=http://10.0.0.4:2380'",
    '--listen-client-urls http://10.0.0.4:2379 --advertise-client-urls http://10.0.0.4:2379',
    '--listen-peer-urls http://10.0.0.4:2380 --initial-advertise-peer-urls http://10.0.0.4:2380',
    '--heartbeat-interval 300 --election-timeout 1000',
  ])
})

test.each([
  ['http://d:12380', 'https://d:12379'],
  ['http://[::1]:80', 'https://[::1]:79'],
  ['http://d', ''],
])('the client URL that goes with %s is "%s"', (peerUrl, clientUrl) => {
  expect(defaultClientUrl({ members }, peerUrl)).toBe(clientUrl)
})

test('muster init is given the host and both ports', () => {
  const words = initAddCommand({ name: 'd', peerURLs: ['https://[::1]:7'], clientUrl: 'https://[::1]:443' })
  expect(commandLine(words)).toBe("muster init --add 'd=[::1]:443:7'")
})

test.each([
  [{ name: 'a' }, false, 'already named a'],
  [{ name: 'A' }, true, 'already named A'],
  [{ name: 'x,y' }, false, 'Choose a name without'],
  [{ name: 'admin' }, true, 'is not "admin"'],
  [{ peerURLs: ['http://d:2380/path'] }, false, 'The peer URL needs'],
  [{ clientUrl: 'http://d:70000' }, false, 'The client URL needs'],
  [{ clientUrl: 'http://a:2379' }, false, 'already in use'],
  [{ clientUrl: 'http://10.0.0.4:2380' }, false, 'already in use'],
  [{ peerURLs: ['https://a:2380'] }, true, 'a already has this peer URL'],
  [{ clientUrl: 'http://d:2379' }, true, 'takes one host'],
])('a new member with %j is refused (from muster init: %s)', (change, isFromInit, problem) => {
  expect(newMemberProblem({ members, isFromInit }, D)).toBeUndefined()
  expect(newMemberProblem({ members, isFromInit }, { ...D, ...change })).toContain(problem)
})

test('a listed member is recognized by its peer address, with or without TLS', () => {
  expect(hasPeerAddress(member('a'), { peerURLs: ['https://A:2380'] })).toBe(true)
  expect(hasPeerAddress(member('a'), { peerURLs: ['http://a:2381'] })).toBe(false)
})
