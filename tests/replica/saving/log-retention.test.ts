/** Tests how much of the Raft log is retained. */
import { describe, expect, test } from 'vitest'
import { LogRetention } from '../../../src/replica/saving/log-retention.ts'
import { makeEntry, makeReplica, turns } from '../builders.ts'
import { electLeader } from '../leader-rig.ts'

const ALL = Number.POSITIVE_INFINITY

describe('log retention', () => {
  test('keeps at least the configured number of entries, and not many more', () => {
    const keeper = new LogRetention({ entriesMax: 32, bytesMax: 1024 * 1024 })
    let start = 0
    for (let index = 1; index <= 500; index++) {
      keeper.recordApplied(makeEntry(index, 1))
      start = keeper.takeTrimPosition(ALL, ALL)?.index ?? start
      const kept = index - start
      if (index > 40) expect(kept >= 32 && kept <= 36, `${kept} entries at ${index}`).toBe(true)
      else expect(kept).toBe(Math.min(kept, 34))
    }
  })

  test('also trims by bytes, but keeps the newest entries', () => {
    const keeper = new LogRetention({ entriesMax: 1000, bytesMax: 10_000 })
    let start: number | undefined
    for (let index = 1; index <= 100; index++) {
      keeper.recordApplied(makeEntry(index, 1, { data: new Uint8Array(900) }))
      start = keeper.takeTrimPosition(ALL, ALL)?.index ?? start
    }
    expect(start).toBeGreaterThan(85)
    expect(start).toBeLessThan(100)
  })

  test('keeps entries for an active follower beyond the count and byte limits', () => {
    const keeper = new LogRetention({ entriesMax: 32, bytesMax: 100_000 })
    for (let index = 1; index <= 200; index++) keeper.recordApplied(makeEntry(index, 1))
    expect(keeper.takeTrimPosition(10, ALL)?.index).toBeLessThanOrEqual(10)
    expect(keeper.takeTrimPosition(10, ALL)?.index).toBeUndefined()
    for (let index = 201; index <= 400; index++)
      keeper.recordApplied(makeEntry(index, 1, { data: new Uint8Array(900) }))
    expect(keeper.takeTrimPosition(10, ALL)?.index).toBeUndefined()
    expect(keeper.takeTrimPosition(ALL, ALL)?.index).toBeGreaterThan(250)
  })

  test('stops keeping entries for a slow follower at four times the byte limit', () => {
    const keeper = new LogRetention({ entriesMax: 32, bytesMax: 100_000 })
    let start = 0
    for (let index = 1; index <= 1000; index++) {
      keeper.recordApplied(makeEntry(index, 1, { data: new Uint8Array(900) }))
      start = keeper.takeTrimPosition(10, ALL)?.index ?? start
      expect(index - start, `kept at ${index}`).toBeLessThanOrEqual(400)
    }
    expect(start).toBeGreaterThan(590)
  })

  test('keeps entries for followers only up to the byte limit when disk space is low', () => {
    const keeper = new LogRetention({ entriesMax: 32, bytesMax: 100_000 })
    for (let index = 1; index <= 100; index++) keeper.recordApplied(makeEntry(index, 1, { data: new Uint8Array(900) }))
    expect(keeper.takeTrimPosition(0, ALL, true)?.index).toBeUndefined()
    for (let index = 101; index <= 300; index++)
      keeper.recordApplied(makeEntry(index, 1, { data: new Uint8Array(900) }))
    expect(keeper.takeTrimPosition(0, ALL, false)?.index).toBeUndefined()
    expect(keeper.takeTrimPosition(0, ALL, true)?.index).toBe(200)
  })

  test('keeps all entries that no checkpoint covers, regardless of size', () => {
    const keeper = new LogRetention({ entriesMax: 1, bytesMax: 1000 })
    for (let index = 1; index <= 100; index++) keeper.recordApplied(makeEntry(index, 1, { data: new Uint8Array(900) }))
    expect([0, 40, 40, 41].map((savedIndex) => keeper.takeTrimPosition(ALL, savedIndex)?.index)).toEqual([
      undefined,
      40,
      undefined,
      41,
    ])
  })

  test('never returns the same trim index twice, and returns none after a snapshot resets the log', () => {
    const keeper = new LogRetention({ entriesMax: 1, bytesMax: 1024 * 1024 })
    for (let index = 1; index <= 10; index++) keeper.recordApplied(makeEntry(index, 1))
    expect(keeper.takeTrimPosition(ALL, ALL)?.index).toBe(9)
    expect(keeper.takeTrimPosition(ALL, ALL)?.index).toBeUndefined()
    for (let index = 11; index <= 20; index++) keeper.recordApplied(makeEntry(index, 1))
    keeper.reset()
    expect(keeper.takeTrimPosition(ALL, ALL)?.index).toBeUndefined()
  })
})

describe('the log in memory', () => {
  test('of a leader keeps exactly what one of the members lacks', () => {
    const { replica, followers, propose, acknowledge, tickAfter } = electLeader()
    const { lastIndex } = replica.status()
    for (let write = 0; write < 3; write += 1) propose()
    acknowledge(followers[0])
    tickAfter(20)
    expect(replica.status()).toMatchObject({ appliedIndex: lastIndex + 3, firstIndex: lastIndex + 1 })
    acknowledge(followers[1])
    expect(replica.status().firstIndex).toBe(lastIndex + 4)
  })

  test('of a follower keeps what the other follower lacks, since it may have to lead', () => {
    const { replica, voters } = makeReplica(['a', 'b', 'c'])
    const header = { from: voters.find((id) => id !== replica.id), to: replica.id, term: 2, commitIndex: 5 }
    const entries = [2, 3, 4, 5].map((index) => makeEntry(index, 2))
    replica.receive([{ kind: 'append', ...header, prevIndex: 1, prevTerm: 0, entries }])
    const firstIndexes = [0, 3, 9].map((replicatedIndex) => {
      replica.receive([{ kind: 'heartbeat', ...header, readRound: 0, stampMs: 50, replicatedIndex }])
      // The log on the disk stays.
      expect(turns(replica).filter(({ metadata }) => 'logStart' in metadata)).toEqual([])
      return replica.status().firstIndex
    })
    expect(firstIndexes).toEqual([2, 4, 6])
  })
})
