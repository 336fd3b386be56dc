/**
 * Tests member admission over real sockets: a second process at the member's URLs, members that hang, and the response of an initial member
 * while it waits.
 */
import { createServer, type RequestListener } from 'node:http'
import type { AddressInfo } from 'node:net'
import { expect, onTestFinished, test } from 'vitest'
import { serverConfig } from '../../../src/entry/server-settings.ts'
import { probePeer } from '../../../src/peer/listing.ts'
import { memberId } from '../../../src/raft/types.ts'
import { enroll, savedJoinProgress } from '../../../src/replica/admission/enroll.ts'
import { AdmissionNetwork, startFlags } from '../../../src/server/start/admission-network.ts'
import { eventually } from '../../support/eventually.ts'
import { freePort } from '../../support/free-port.ts'
import { MemoryFiles } from '../../support/memory-files.ts'
import { identityOf, RecordedLog, TestMember } from '../../support/peer-members.ts'

const OLD = memberId('c3')

async function serve(listener: RequestListener): Promise<string> {
  const server = createServer(listener)
  await new Promise<void>((done) => server.listen(0, '127.0.0.1', done))
  onTestFinished(() => {
    server.close()
    server.closeAllConnections()
  })
  return `http://127.0.0.1:${(server.address() as AddressInfo).port}`
}

/** The member `c`, whose cluster has the member `a` at `otherUrl`. */
async function seeker(peer: number, otherUrl: string) {
  const initialCluster = { a: otherUrl, c: `http://127.0.0.1:${peer}` }
  const config = serverConfig({ name: 'c', initialCluster, damagedData: 'rejoin' }, '', { peer, client: 1 })
  const [log, disk, over] = [new RecordedLog(), await new MemoryFiles().open(), new AbortController()]
  await disk.load()
  const search = new AdmissionNetwork({ config, log, tls: undefined, signal: over.signal })
  onTestFinished(() => {
    over.abort()
    return search.close()
  })
  const past = { clusterId: 'c1', memberId: OLD, members: [] }
  const rejoin = () => enroll(disk, startFlags(config), { contents: 'lost', formerMember: past }, {}, search)
  const found = () => enroll(disk, startFlags(config), { contents: 'nothing' }, {}, search)
  return { log, disk, over, search, rejoin, found }
}

/** A member that lists `c`, and says that it was removed when it requests a seat. */
async function removingCluster() {
  const peer = await freePort()
  const own = { id: 0xc3, name: 'c', peerURLs: [`http://127.0.0.1:${peer}`], clientURLs: ['http://c'] }
  const wishes: unknown[] = []
  const url = await serve(({ url: path, headers }, response) => {
    response.setHeader('x-etcd-cluster-id', 'c1').setHeader('muster-roster', JSON.stringify(identityOf('a').bindings))
    if (path === '/members') return response.end(JSON.stringify([own]))
    wishes.push(headers['muster-wish'])
    return response.writeHead(410).end(JSON.stringify({ code: 'MUSTER_PEER_REMOVED', message: 'no' }))
  })
  return { peer, wishes, ...(await seeker(peer, url)) }
}

test('does not request to rejoin while another process runs as this member at its URLs', async () => {
  const { rejoin, log, peer, wishes } = await removingCluster()
  const twin = await new TestMember({ id: OLD }).listen(peer)
  const asking = rejoin()
  await eventually('the reason', () => log.matching('warn', 'another process runs as this member').length > 0)
  expect(wishes).toEqual([])
  await twin.close()
  expect(await asking).toMatchObject({ code: 'MUSTER_MEMBER_REMOVED' })
  expect(wishes).toHaveLength(1)
})

test('treats a hanging member and an invalid response as no response once another member has replied', async () => {
  const member = await new TestMember({ id: 'a1' }).listen()
  onTestFinished(() => member.close())
  const nonsense = await serve((_, response) => response.writeHead(503, { 'muster-applicant': '{"disk":1}' }).end())
  const { search } = await seeker(await freePort(), member.url)
  const answers = await search.probe([await serve(() => {}), nonsense, member.url])
  expect(answers.map((answer) => 'silence' in answer)).toEqual([true, true, false])
})

test('a waiting initial member advertises its saved disk id until the wait is aborted', async () => {
  const peer = await freePort()
  const { found, disk, over } = await seeker(peer, `http://127.0.0.1:${await freePort()}`)
  const waiting = found()
  const shown = await eventually('its answer', async () => {
    const answer = await probePeer(`http://127.0.0.1:${peer}`, undefined, 5000)
    return 'applicant' in answer && answer.applicant
  })
  expect(savedJoinProgress(disk)).toEqual({ disk: shown.disk })
  over.abort(new Error('enough'))
  await expect(waiting).rejects.toThrow('enough')
})
