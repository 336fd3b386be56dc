/** A disk that does not answer: who waits is told when the time is up, and a leader leads no longer. */
import { expect, test } from 'vitest'
import { restoreStore } from '../../src/disk/load-store.ts'
import { Driver, readRaftState } from '../../src/replica/driver.ts'
import type { Replica } from '../../src/replica/replica.ts'
import { FakeDisk } from '../support/fake-disk.ts'
import { makeReplica, makeSettings, SILENT, setCommand, turns } from './builders.ts'

class HungDisk extends FakeDisk {
  /** Resolves when the disk answers again; undefined while it works. */
  hangs: Promise<void> | undefined

  override async write(...args: Parameters<FakeDisk['write']>): Promise<void> {
    if (args[1]) await this.hangs
    await super.write(...args)
  }
}

test('a request is answered when its time is up, also while the disk hangs', async () => {
  const made = makeReplica()
  const disk = new HungDisk()
  const rows = made.disk.entriesSync(Buffer.alloc(0), Buffer.from([255]))
  disk.writeSync(
    rows.map(([key, value]) => ({ type: 'put', key, value })),
    true,
  )
  const driver = new Driver({ disk, tickMs: 10, log: SILENT, storeOptions: {}, onFatal: () => {} })
  const restored = await readRaftState(disk)
  if (restored === undefined) throw new Error('the disk was formatted')
  const { stateMachine, generation } = await restoreStore(disk, {})
  const settings = makeSettings(restored.identity.memberId, { requestMsMax: 300 })
  const clock = { monotonicMs: () => performance.now(), wallMs: () => Date.now() }
  const { replica } = makeReplica(['a'], {
    ...{ settings, restored, store: stateMachine, generation, clock, wake: driver.wake },
  })
  driver.start(replica)
  const ask = (path: string) => new Promise((resolve) => replica.write(setCommand(path), resolve))
  expect(await ask('/a')).toMatchObject({ ok: true })

  let answers = (): void => {}
  disk.hangs = new Promise((resolve) => {
    answers = resolve
  })
  expect(await Promise.all([ask('/b'), ask('/c')])).toMatchObject([{ ok: false }, { ok: false }])
  const read = new Promise((resolve) => replica.quorumRead(resolve, 100))
  expect(await read).toMatchObject({ ok: false, condition: 'MUSTER_TIMEOUT' })
  answers()
  await driver.stop()
})

/** A member of a lone cluster whose disk was handed a write and says nothing. */
function hanging() {
  const made = makeReplica()
  turns(made.replica)
  const heard: unknown[] = []
  made.replica.write(setCommand('/before'), (answer) => heard.push(answer))
  expect(made.replica.poll()).toMatchObject({ sync: true })
  made.replica.answer()
  return { ...made, heard }
}

function tickAfter(replica: Replica, pass: (ms: number) => void, ms: number): void {
  pass(ms)
  replica.tick()
}

test('a leader whose disk does not answer for an election timeout leads no longer', () => {
  const { replica, pass, sent } = hanging()
  tickAfter(replica, pass, 1000)
  expect(replica.roleView).toMatchObject({ role: 'leader' })
  tickAfter(replica, pass, 1)
  expect(replica.roleView).toMatchObject({ role: 'follower', leader: undefined })
  expect(replica.status().role).toBe('follower')
  expect(sent).toEqual([])
})

test('it goes on where it was when the disk answers, and takes nothing back', () => {
  const { replica, pass, heard } = hanging()
  const { term } = replica
  replica.write(setCommand('/late'), (answer) => heard.push(answer))
  tickAfter(replica, pass, 1001)
  // The first is in the log, so its fate is open; the second never left this member.
  expect(heard).toMatchObject([{ condition: 'MUSTER_TIMEOUT_LEADER_LOST' }, { condition: 'MUSTER_NO_LEADER' }])
  replica.written()
  turns(replica)
  expect(replica.roleView).toMatchObject({ role: 'leader', term: term + 1 })
  expect([replica.store.tree.find('/before')?.value, replica.store.tree.find('/late')]).toEqual(['x', undefined])
})
