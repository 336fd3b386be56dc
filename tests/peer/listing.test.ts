/** Tests fetching the member list from a peer before joining its cluster. Uses real sockets on loopback. */
import { createServer, type Server } from 'node:http'
import type { AddressInfo } from 'node:net'
import { afterEach, expect, test } from 'vitest'
import { fetchListing } from '../../src/peer/listing.ts'
import { TestMember } from '../support/peer-members.ts'

const closers: (() => unknown)[] = []
afterEach(async () => {
  await Promise.all(closers.splice(0).map((close) => close()))
})

/** A server that answers everything with `body`. `clusterId` is empty where it names none. */
async function answering(body: string, status = 200, clusterId = 'c1'): Promise<string> {
  const server: Server = createServer((_request, response) => {
    response.writeHead(status, clusterId === '' ? {} : { 'x-etcd-cluster-id': clusterId }).end(body)
  })
  await new Promise<void>((done) => server.listen(0, '127.0.0.1', done))
  closers.push(() => server.close())
  return `http://127.0.0.1:${(server.address() as AddressInfo).port}`
}

test('fetches the cluster id and the member list from a peer', async () => {
  const member = await new TestMember({ id: 'ffffffffffffff01' }).listen()
  closers.push(() => member.close())
  expect(await fetchListing(member.url, undefined, 5000)).toEqual({
    clusterId: 'c1',
    bindings: member.identity.bindings,
    members: [
      {
        id: 'ffffffffffffff01',
        name: 'nffffffffffffff01',
        peerURLs: [member.url],
        clientURLs: ['http://127.0.0.1:2379'],
      },
    ],
  })
})

test('parses 64-bit ids exactly, and does not mistake text in a name for an id', async () => {
  const name = 'a "id":12 b'
  const url = await answering(`[{"id":18446744073709551615,"name":${JSON.stringify(name)}},{"id":1,"name":"x"}]`)
  const { members } = await fetchListing(url, undefined, 5000)
  expect(members.map(({ id }) => id)).toEqual(['ffffffffffffffff', '1'])
  expect(members[0]?.name).toBe(name)
})

test.each([
  ['not an array', '{}', 200, 'c1'],
  ['not JSON', 'x', 200, 'c1'],
  ['an invalid member id', '[{"id":0}]', 200, 'c1'],
  ['status 500', '[]', 500, 'c1'],
  ['no cluster id', '[]', 200, ''],
] as const)('rejects an invalid member list response: %s', async (_, body, status, clusterId) => {
  await expect(fetchListing(await answering(body, status, clusterId), undefined, 5000)).rejects.toThrow()
})

test('fails when the peer does not respond in time', async () => {
  const server = createServer(() => {})
  await new Promise<void>((done) => server.listen(0, '127.0.0.1', done))
  closers.push(
    () => server.closeAllConnections(),
    () => server.close(),
  )
  const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`
  await expect(fetchListing(url, undefined, 100)).rejects.toThrow()
})
