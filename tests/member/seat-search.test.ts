/** Whom a member with damaged data asks for a new place, and what it makes of the answers. Real sockets on loopback. */
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import { expect, onTestFinished, test } from 'vitest'
import type { Config } from '../../src/config/config.ts'
import { type ClusterNote, readNote } from '../../src/member/cluster-note.ts'
import { newPlace } from '../../src/member/rejoin.ts'
import type { PeerServerOptions } from '../../src/peer/options.ts'
import type { RejoinWish } from '../../src/peer/rejoin.ts'
import { memberId } from '../../src/raft/types.ts'
import { eventually } from '../support/eventually.ts'
import { freePort } from '../support/free-port.ts'
import { RecordedLog, TestMember } from '../support/peer-members.ts'
import { scratchDir } from '../support/scratch.ts'

const OLD = memberId('c3')
const PLACE = memberId('d4')

async function other(rejoin: PeerServerOptions['rejoin']): Promise<TestMember> {
  const member = await new TestMember({ id: 'a1', rejoin }).listen()
  onTestFinished(() => member.close())
  return member
}

/** A member that was `OLD`, and the others as it noted them. */
async function damaged(...otherUrls: readonly string[]) {
  const directory = await scratchDir()
  const ownUrl = `http://127.0.0.1:${await freePort()}`
  const log = new RecordedLog()
  const config = { name: 'c', initialCluster: [], initialAdvertisePeerUrls: [{ href: ownUrl }] } as unknown as Config
  const members = [ownUrl, ...otherUrls].map((url, at) => ({
    ...{ id: at === 0 ? OLD : `${at}`, name: `m${at}`, peerURLs: [url], clientURLs: [`${url}1`] },
  }))
  const note: ClusterNote = { clusterId: 'c1', memberId: OLD, members, isLeaving: false }
  const ask = (known: ClusterNote | undefined = note) => newPlace(known, { directory, config, tls: undefined, log })
  return { directory, ownUrl, log, config, note, ask }
}

test('whoever refuses is passed over for the next, which is told that this member may have asked before', async () => {
  const wishes: RejoinWish[] = []
  const refusing = await other(async (wish) => {
    wishes.push(wish)
    return { status: 503, code: 'MUSTER_PEER_REJOIN_REFUSED', message: 'not now' }
  })
  const giving = await other(async (wish) => {
    wishes.push(wish)
    return { place: PLACE }
  })
  const { ask, directory, note } = await damaged(`http://127.0.0.1:${await freePort()}`, refusing.url, giving.url)
  expect(await ask()).toMatchObject({ memberId: PLACE, listing: { clusterId: 'c1' } })
  expect(wishes.map(({ isAgain }) => isAgain)).toEqual([false, true])
  // A crash now, and the next life asks again: it was not an operator who removed the old id.
  expect(await readNote(directory)).toEqual({ ...note, isLeaving: true })
})

test('one that an operator removed ends', async () => {
  const member = await other(async () => ({ status: 410, code: 'MUSTER_PEER_REMOVED', message: 'removed' }))
  await expect((await damaged(member.url)).ask()).rejects.toMatchObject({ code: 'MUSTER_MEMBER_REMOVED' })
})

test('a member that answers at the URLs of this one is left alone until it is gone', async () => {
  const wishes: RejoinWish[] = []
  const giving = await other(async (wish) => {
    wishes.push(wish)
    return { place: PLACE }
  })
  const { ask, ownUrl, log } = await damaged(giving.url)
  const twin = await new TestMember({ id: OLD }).listen(Number(new URL(ownUrl).port))
  const asking = ask()
  await eventually('the reason', () => log.matching('warn', 'another process runs as this member').length > 0)
  expect(wishes).toEqual([])
  await twin.close()
  expect(await asking).toMatchObject({ memberId: PLACE })
})

/** A server that lists `listed`, and gives `place` if there is one. */
async function listing(listed: readonly object[], place?: string): Promise<string> {
  const server = createServer((request, response) => {
    const isKnown = request.url === '/members' || place !== undefined
    response.setHeader('x-etcd-cluster-id', 'c1')
    response.setHeader('muster-place', place ?? '')
    response.writeHead(isKnown ? 200 : 404).end(JSON.stringify(listed))
  })
  await new Promise<void>((done) => server.listen(0, '127.0.0.1', done))
  onTestFinished(() => {
    server.close()
    server.closeAllConnections()
  })
  return `http://127.0.0.1:${(server.address() as AddressInfo).port}`
}

test('without a note it was the one that the others list at its URLs', async () => {
  const { config, directory, log, ownUrl } = await damaged()
  const url = await listing([{ id: 0xc3, name: 'c', peerURLs: [ownUrl], clientURLs: ['http://c1'] }], PLACE)
  const known = { ...config, initialCluster: [{ name: 'a', peerUrls: [{ href: url }] }] } as unknown as Config
  const place = await newPlace(undefined, { directory, config: known, tls: undefined, log })
  expect(place).toMatchObject({ memberId: PLACE })
  expect(await readNote(directory)).toMatchObject({ memberId: OLD, isLeaving: true })
})

test('members of an older release give no place: the commands are named, and the place made by them is taken', async () => {
  const listed = [{ id: 0xa1, name: 'a', peerURLs: ['http://a'], clientURLs: ['http://a1'] }]
  const { ask, ownUrl, log } = await damaged(await listing(listed))
  const asking = ask()
  const commands = `muster member remove ${OLD}, then: muster member add c ${ownUrl}`
  await eventually('the commands', () => log.matching('warn', commands).length > 0)
  listed.push({ id: 0xd4, name: '', peerURLs: [ownUrl], clientURLs: [] })
  expect(await asking).toMatchObject({ memberId: PLACE })
})
