/** Tests that a member taking over etcd data stops waiting for the other members only after its Paxos promise writes have finished. */
import { setImmediate as nextTurn } from 'node:timers/promises'
import { expect, test, vi } from 'vitest'
import { readEtcd } from '../../../src/disk/etcd/read-etcd.ts'
import * as takeoverFile from '../../../src/disk/etcd/takeover-file.ts'
import { serverConfig } from '../../../src/entry/server-settings.ts'
import { BootstrapListener } from '../../../src/peer/bootstrap-listener.ts'
import { callTakeoverPeer } from '../../../src/peer/etcd-takeover.ts'
import { memberId } from '../../../src/raft/types.ts'
import { negotiateTakeover } from '../../../src/server/start/takeover-cluster.ts'
import { add, dataDirOf, SELF, version } from '../../disk/etcd/written-log.ts'
import { eventually } from '../../support/eventually.ts'
import { freePort } from '../../support/free-port.ts'
import { RecordedLog } from '../../support/peer-members.ts'

test('aborting the wait lets an in-progress Paxos promise write finish before it returns', async () => {
  const dataDir = await dataDirOf([add(SELF), version('3.4.0')])
  const alone = await readEtcd(dataDir)
  const data = { ...alone, voters: [...alone.voters, 'b2', 'c3'] }
  const peer = await freePort()
  const [log, over] = [new RecordedLog(), new AbortController()]
  const config = serverConfig({}, dataDir, { peer, client: 1 })
  const disk = Promise.withResolvers<void>()
  const writeNote = vi.spyOn(takeoverFile, 'writeTakeoverFile').mockReturnValueOnce(disk.promise)
  const close = vi.spyOn(BootstrapListener.prototype, 'close')
  const ended = vi.fn()
  const waiting = negotiateTakeover({ data, config, tls: undefined, log, signal: over.signal }).catch(ended)

  const ballot = { round: 1, by: memberId('b2') }
  const ask = (request?: { ballot: typeof ballot }) =>
    callTakeoverPeer(`http://127.0.0.1:${peer}`, request, undefined, 15_000).catch(() => undefined)
  await eventually('it listens', async () => (await ask()) !== undefined)
  const asking = ask({ ballot })
  await eventually('it writes its promise', () => writeNote.mock.calls.length === 1)
  over.abort()
  await asking
  await close.mock.results[0]?.value
  await nextTurn()
  expect(ended).not.toHaveBeenCalled()

  disk.resolve()
  await waiting
  expect(ended).toHaveBeenCalledWith(over.signal.reason)
})
