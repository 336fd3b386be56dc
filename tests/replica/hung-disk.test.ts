/** Tests a hung disk: pending requests time out, and the leader steps down. */

import { expect, test } from 'vitest'
import type { Replica } from '../../src/replica/replica.ts'
import { makeReplica, setCommand, turns } from './builders.ts'
import { startDriven } from './driven.ts'

test('requests time out even while the disk is hung', async () => {
  const clock = { monotonicMs: () => performance.now(), wallMs: () => Date.now() }
  const { replica, log, write } = await startDriven({ requestTimeoutMs: 300 }, { clock })
  await expect.poll(() => write('/a')).toMatchObject({ ok: true })
  log.hold()
  expect(await Promise.all([write('/b'), write('/c')])).toMatchObject([{ ok: false }, { ok: false }])
  // Reads go on until the disk has hung for as long, and its write began a moment after the requests.
  const read = () => new Promise((resolve) => replica.quorumRead(resolve, 100))
  await expect.poll(read).toMatchObject({ ok: false, condition: 'MUSTER_TIMEOUT' })
})

/** A member of a lone cluster whose disk was handed a write and says nothing. */
function hanging() {
  const made = makeReplica()
  turns(made.replica)
  const heard: unknown[] = []
  made.replica.write(setCommand('/before'), (answer) => heard.push(answer))
  expect(made.replica.poll()).toMatchObject({ sync: true })
  made.replica.flushResults()
  return { ...made, heard }
}

function tickAfter(replica: Replica, pass: (ms: number) => void, ms: number): void {
  pass(ms)
  replica.tick()
}

test('a leader steps down when its disk hangs for an election timeout', () => {
  const { replica, pass, sent } = hanging()
  tickAfter(replica, pass, 1000)
  expect(replica.roleView).toMatchObject({ role: 'leader' })
  tickAfter(replica, pass, 1)
  expect(replica.roleView).toMatchObject({ role: 'follower', leader: undefined })
  expect(replica.status().role).toBe('follower')
  expect(sent).toEqual([])
})

test('the member leads again when the disk recovers, and applies only the write already in its log', () => {
  const { replica, pass, heard } = hanging()
  const { term } = replica
  replica.write(setCommand('/late'), (answer) => heard.push(answer))
  tickAfter(replica, pass, 1001)
  // The first is in the log, so its fate is open; the second never left this member.
  expect(heard).toMatchObject([{ condition: 'MUSTER_TIMEOUT_LEADER_LOST' }, { condition: 'MUSTER_NO_LEADER' }])
  replica.markWritten()
  turns(replica)
  expect(replica.roleView).toMatchObject({ role: 'leader', term: term + 1 })
  expect([replica.store.tree.find('/before')?.value, replica.store.tree.find('/late')]).toEqual(['x', undefined])
})
