/** Tests the cluster token of an embedded server, from which the initial members derive their ids. */
import { expect, test } from 'vitest'
import { serverConfig } from '../../src/entry/server-settings.ts'

const tokenOf = (options) => serverConfig(options, 'data', { client: 1, peer: 2 }).initialClusterToken

test('a standalone server gets a unique cluster token', () => {
  expect(tokenOf({})).not.toBe(tokenOf({}))
})

test.each([
  { initialCluster: { a: 'http://10.0.0.1:2', b: 'http://10.0.0.2:2' } },
  { discovery: 'http://discovery.example/cluster' },
  { discoverySrv: 'cluster.example' },
])('initial members that find each other through %j get the same cluster token', (options) => {
  expect(tokenOf({ ...options, name: 'a' })).toBe(tokenOf({ ...options, name: 'b' }))
})
