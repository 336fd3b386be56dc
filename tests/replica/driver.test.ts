/** Tests the loop that drives a replica, on a disk that can fail. */
import { setImmediate as nextTurn } from 'node:timers/promises'
import { describe, expect, onTestFinished, test, vi } from 'vitest'
import type { InstallSnapshot } from '../../src/raft/message.ts'
import type { Driver } from '../../src/replica/driver.ts'
import type { Replica } from '../../src/replica/replica.ts'
import type { ReplicaWriteResult } from '../../src/replica/requests/waiters.ts'
import type { OpenedSnapshot } from '../../src/replica/saving/snapshots.ts'
import { received } from '../support/saved-store.ts'
import { setCommand } from './builders.ts'
import { startDriven, until } from './driven.ts'

describe('the driver', () => {
  test('notifies followers 2 ms after the latest commit, and repeated calls do not delay that', async () => {
    const { driver, replica } = await startDriven()
    const told = vi.spyOn(replica, 'broadcastCommit')
    vi.useFakeTimers({ toFake: ['setTimeout'] })
    onTestFinished(() => void vi.useRealTimers())
    const counts = [5, 6, 7, 7, 7, 7].map((commitIndex) => {
      driver.scheduleCommitBroadcast(commitIndex)
      vi.advanceTimersByTime(1)
      return told.mock.calls.length
    })
    expect(counts).toEqual([0, 0, 0, 1, 1, 2])
  })

  test('ticks once in a heartbeat interval while the member is idle, and at every tick again after a write', async () => {
    using intervals = vi.spyOn(globalThis, 'setInterval')
    const { replica, write } = await startDriven()
    await expect.poll(() => replica.ticksPerCall).toBe(5)
    expect(intervals).toHaveBeenCalledWith(expect.any(Function), 50)
    intervals.mockClear()
    await write('/a')
    expect(intervals).toHaveBeenCalledWith(expect.any(Function), 10)
  })

  test("completes writes, including one submitted from another write's callback", async () => {
    const { replica, write } = await startDriven()
    expect(await write('/a')).toMatchObject({ ok: true })
    const second = await new Promise<ReplicaWriteResult>((resolve) => {
      replica.write(setCommand('/b'), () => replica.write(setCommand('/c'), resolve))
    })
    expect(second).toMatchObject({ ok: true, event: { node: { key: '/c' } } })
  })

  test('batches all writes that arrive while the disk is busy into the next disk write', async () => {
    const { log, replica, write } = await startDriven()
    await write('/a')
    log.hold()
    const writes = [write('/b')]
    await until(() => log.heldCount === 1)
    for (let i = 0; i < 5; i++) writes.push(write(`/c/${i}`))
    const before = replica.status().lastIndex
    log.letGo()
    await Promise.all(writes)
    expect(replica.status().lastIndex).toBe(before + 5)
  })

  test('reports a fatal error and does not acknowledge a write when the disk fails', async () => {
    const { log, failed, write } = await startDriven()
    await write('/a')
    log.fail('no space left')
    let isAnswered = false
    void write('/b').then(() => {
      isAnswered = true
    })
    expect((await failed).message).toMatch(/no space left/)
    expect(isAnswered).toBe(false)
  })

  test('reports a failed assertion as a fatal error', async () => {
    const { replica, failed } = await startDriven()
    replica.poll = () => {
      throw new Error('an assertion failed')
    }
    replica.tick()
    expect((await failed).message).toBe('an assertion failed')
  })

  test('persists all applied state before it stops', async () => {
    const { driver, restart, replica, write } = await startDriven()
    await write('/kept')
    await driver.stop()
    const { store } = await restart()
    expect(store.appliedIndex).toBe(replica.store.appliedIndex)
    expect(store.digest()).toBe(replica.store.digest())
  })

  test('opens a snapshot that contains everything applied at the time of the request', async () => {
    const { driver, replica, write } = await startDriven()
    await write('/a')
    const { message, chunks } = await opened(driver, replica)
    expect(message).toMatchObject({
      ...{ kind: 'installSnapshot', from: replica.id, term: replica.term },
      snapshot: { index: replica.store.appliedIndex, term: replica.term, membership: { voters: [replica.id] } },
    })
    expect((await received(chunks)).digest()).toBe(replica.store.digest())
  })

  test('deletes the staged checkpoint of a snapshot that Raft rejects', async () => {
    const { driver, files, replica, write } = await startDriven()
    await write('/a')
    const { message, chunks } = await opened(driver, replica)
    const before = [...files.tables.keys(), ...files.files.keys()]
    expect(await driver.stageSnapshot(message, chunks)).toBe(false)
    // Its events went into the open file of the history, which later checkpoints go on with.
    await expect
      .poll(() => [...files.tables.keys(), ...files.files.keys()])
      .toEqual([...before, 'history/00000001.events'])
  })

  test("does not open a snapshot whose state was applied in a later term than the request's", async () => {
    const { driver, replica, write } = await startDriven()
    await write('/a')
    expect(await driver.openSnapshot({ ...offerOf(replica), term: replica.term - 1 })).toBeUndefined()
  })
})

/** What a core asks to be sent, before it is known what the disk will show. */
function offerOf({ id, term, members: { membership } }: Replica): InstallSnapshot {
  const snapshot = { index: 1, term: 1, stampMs: 0, membership }
  return { kind: 'installSnapshot', from: id, to: id, term, snapshot }
}

async function opened(driver: Driver, replica: Replica): Promise<OpenedSnapshot> {
  const outgoing = await driver.openSnapshot(offerOf(replica))
  if (outgoing === undefined) throw new Error('the term of the offer is not over')
  return outgoing
}

describe('checkpoints', () => {
  const SMALL = { checkpoint: { entries: 5, bytes: 1e9 }, log: { entriesMax: 1, bytesMax: 1e9 }, requestsMax: 100 }

  test('are written in the background, and block writes only when the next checkpoint is overdue', async () => {
    const { checkpoints, replica, write, restart } = await startDriven(SMALL)
    checkpoints.hold()
    let answered = 0
    const writing = (async () => {
      for (; answered < 60; answered++) await write(`/k/${answered}`)
    })()
    await until(() => answered >= 24)
    for (let pass = 0; pass < 100; pass++) await nextTurn()
    // The first entry is the leader's own. Five entries make the first checkpoint, and twenty more the overdue one.
    expect([answered, checkpoints.heldCount]).toEqual([24, 1])
    const { raft, store } = await restart()
    expect([store.appliedIndex, raft.logStart.index, raft.entries.length]).toEqual([1, 1, 25])
    checkpoints.letGo()
    await writing
    expect(replica.store.tree.find('/k')?.children?.size).toBe(60)
    expect((await restart()).raft.logStart.index).toBeGreaterThan(25)
  })

  test('cause a fatal error when the disk write fails', async () => {
    const { checkpoints, failed, write, driver } = await startDriven(SMALL)
    checkpoints.fail('no space left')
    for (let at = 0; at < 5; at++) void write(`/k/${at}`)
    expect((await failed).message).toMatch(/no space left/)
    await driver.stop()
  })

  test('do not count as repaired when the disk write fails', async () => {
    const { checkpoints, driver } = await startDriven()
    checkpoints.fail('no space left')
    expect(await driver.repair()).toBe(false)
  })

  test('are rewritten from memory by a repair, which also drops the log that they cover', async () => {
    const { driver, files, replica, write, restart } = await startDriven()
    for (let at = 0; at < 15; at++) await write(`/k/${at}`)
    for (const rows of files.tables.values()) rows.clear()
    await expect(restart()).rejects.toMatchObject({ code: 'MUSTER_DATA_DAMAGED' })
    expect(await driver.repair()).toBe(true)
    const { raft, store } = await restart()
    expect([store.digest(), raft.logStart.index, raft.entries]).toEqual([
      replica.store.digest(),
      replica.store.appliedIndex,
      [],
    ])
  })

  test('do not affect outgoing snapshots when they are corrupt', async () => {
    const { driver, files, replica, write } = await startDriven(SMALL)
    for (let at = 0; at < 15; at++) await write(`/k/${at}`)
    for (const rows of files.tables.values()) rows.clear()
    expect((await received((await driver.openStateView()).chunks)).digest()).toBe(replica.store.digest())
  })
})
