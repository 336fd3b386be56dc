/** The search for a seat on real sockets: members of older releases, members that hang, and what a founder shows while it waits. */
import { createServer, type RequestListener } from 'node:http'
import type { AddressInfo } from 'node:net'
import { expect, onTestFinished, test } from 'vitest'
import { serverConfig } from '../../../src/entry/server-settings.ts'
import { lookAt } from '../../../src/peer/listing.ts'
import { memberId } from '../../../src/raft/types.ts'
import { applicationOf, enroll } from '../../../src/replica/admission/enroll.ts'
import { SeatSearch, startFlags } from '../../../src/server/start/seat-search.ts'
import { eventually } from '../../support/eventually.ts'
import { freePort } from '../../support/free-port.ts'
import { MemoryFiles } from '../../support/memory-files.ts'
import { RecordedLog, TestMember } from '../../support/peer-members.ts'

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
  const search = new SeatSearch({ config, log, tls: undefined, signal: over.signal })
  onTestFinished(() => {
    over.abort()
    return search.close()
  })
  const past = { clusterId: 'c1', memberId: OLD, members: [], isLeaving: false }
  const rejoin = () => enroll(disk, startFlags(config), { holds: 'lost', past }, {}, search)
  const found = () => enroll(disk, startFlags(config), { holds: 'nothing' }, {}, search)
  return { log, disk, over, search, rejoin, found }
}

/** A member of an older release that lists `c`, and answers wishes for a new place with `status`. */
async function olderCluster(status: number) {
  const peer = await freePort()
  const own = { id: 0xc3, name: 'c', peerURLs: [`http://127.0.0.1:${peer}`], clientURLs: ['http://c'] }
  const agains: unknown[] = []
  const url = await serve(({ url: path, headers }, response) => {
    response.setHeader('x-etcd-cluster-id', 'c1')
    if (path === '/members') return response.end(JSON.stringify([own]))
    agains.push(headers['muster-again'])
    const code = status === 410 ? 'MUSTER_PEER_REMOVED' : 'MUSTER_PEER_REJOIN_REFUSED'
    return response.writeHead(status).end(JSON.stringify({ code, message: 'no' }))
  })
  const replace = () => Object.assign(own, { id: 0xd4, clientURLs: [] })
  return { peer, agains, replace, ...(await seeker(peer, url)) }
}

test('an older member is told that this one may have asked before, also by its next start', async () => {
  const { rejoin, agains, disk, replace } = await olderCluster(503)
  const asking = rejoin()
  await eventually('two wishes', () => agains.length >= 2)
  expect(agains.slice(0, 2)).toEqual(['false', 'true'])
  expect(applicationOf(disk)).toMatchObject({ replaces: OLD })
  replace()
  expect(await asking).toMatchObject({ raft: { identity: { memberId: 'd4' } } })
  expect(applicationOf(disk)).toBeUndefined()
})

test('one that an older member calls removed ends', async () => {
  expect(await (await olderCluster(410)).rejoin()).toMatchObject({ code: 'MUSTER_MEMBER_REMOVED' })
})

test('members of 0.1.0 give no place: the commands are named, and the place made by them is taken', async () => {
  const { rejoin, log, peer, replace } = await olderCluster(404)
  const asking = rejoin()
  const commands = `muster member remove ${OLD}, then: muster member add c http://127.0.0.1:${peer}`
  await eventually('the commands', () => log.matching('warn', commands).length > 0)
  replace()
  expect(await asking).toMatchObject({ raft: { identity: { memberId: 'd4' } } })
})

test('a member that answers at the URLs of this one is left alone until it is gone', async () => {
  const { rejoin, log, peer, agains } = await olderCluster(410)
  const twin = await new TestMember({ id: OLD }).listen(peer)
  const asking = rejoin()
  await eventually('the reason', () => log.matching('warn', 'another process runs as this member').length > 0)
  expect(agains).toEqual([])
  await twin.close()
  await asking
  expect(agains).toHaveLength(1)
})

test('one that hangs counts as silent where another has answered, and so does one that talks nonsense', async () => {
  const member = await new TestMember({ id: 'a1' }).listen()
  onTestFinished(() => member.close())
  const nonsense = await serve((_, response) => response.writeHead(503, { 'muster-applicant': '{"disk":1}' }).end())
  const { search } = await seeker(await freePort(), member.url)
  const answers = await search.look([await serve(() => {}), nonsense, member.url])
  expect(answers.map((answer) => 'silence' in answer)).toEqual([true, true, false])
})

test('a founder that waits shows the disk that it has kept, until its signal ends the wait', async () => {
  const peer = await freePort()
  const { found, disk, over } = await seeker(peer, `http://127.0.0.1:${await freePort()}`)
  const waiting = found()
  const shown = await eventually('its answer', async () => {
    const answer = await lookAt(`http://127.0.0.1:${peer}`, undefined, 5000)
    return 'applicant' in answer && answer.applicant
  })
  expect(applicationOf(disk)).toEqual({ disk: shown.disk })
  over.abort(new Error('enough'))
  await expect(waiting).rejects.toThrow('enough')
})
