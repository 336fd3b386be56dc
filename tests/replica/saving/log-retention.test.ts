/** Tests how much of the Raft log is retained. */
import { describe, expect, test } from 'vitest'
import { LogRetention } from '../../../src/replica/saving/log-retention.ts'
import { makeEntry } from '../builders.ts'

const ALL = Number.POSITIVE_INFINITY

describe('log retention', () => {
  test('keeps at least the configured number of entries, and not many more', () => {
    const keeper = new LogRetention({ entriesMax: 32, bytesMax: 1024 * 1024 })
    let start = 0
    for (let index = 1; index <= 500; index++) {
      keeper.recordApplied(makeEntry(index, 1))
      start = keeper.takeTrimIndex(ALL, ALL) ?? start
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
      start = keeper.takeTrimIndex(ALL, ALL) ?? start
    }
    expect(start).toBeGreaterThan(85)
    expect(start).toBeLessThan(100)
  })

  test('keeps entries for an active follower beyond the count and byte limits', () => {
    const keeper = new LogRetention({ entriesMax: 32, bytesMax: 100_000 })
    for (let index = 1; index <= 200; index++) keeper.recordApplied(makeEntry(index, 1))
    expect(keeper.takeTrimIndex(10, ALL)).toBeLessThanOrEqual(10)
    expect(keeper.takeTrimIndex(10, ALL)).toBeUndefined()
    for (let index = 201; index <= 400; index++)
      keeper.recordApplied(makeEntry(index, 1, { data: new Uint8Array(900) }))
    expect(keeper.takeTrimIndex(10, ALL)).toBeUndefined()
    expect(keeper.takeTrimIndex(ALL, ALL)).toBeGreaterThan(250)
  })

  test('stops keeping entries for a slow follower at four times the byte limit', () => {
    const keeper = new LogRetention({ entriesMax: 32, bytesMax: 100_000 })
    let start = 0
    for (let index = 1; index <= 1000; index++) {
      keeper.recordApplied(makeEntry(index, 1, { data: new Uint8Array(900) }))
      start = keeper.takeTrimIndex(10, ALL) ?? start
      expect(index - start, `kept at ${index}`).toBeLessThanOrEqual(400)
    }
    expect(start).toBeGreaterThan(590)
  })

  test('keeps entries for followers only up to the byte limit when disk space is low', () => {
    const keeper = new LogRetention({ entriesMax: 32, bytesMax: 100_000 })
    for (let index = 1; index <= 100; index++) keeper.recordApplied(makeEntry(index, 1, { data: new Uint8Array(900) }))
    expect(keeper.takeTrimIndex(0, ALL, true)).toBeUndefined()
    for (let index = 101; index <= 300; index++)
      keeper.recordApplied(makeEntry(index, 1, { data: new Uint8Array(900) }))
    expect(keeper.takeTrimIndex(0, ALL, false)).toBeUndefined()
    expect(keeper.takeTrimIndex(0, ALL, true)).toBe(200)
  })

  test('keeps all entries that no checkpoint covers, regardless of size', () => {
    const keeper = new LogRetention({ entriesMax: 1, bytesMax: 1000 })
    for (let index = 1; index <= 100; index++) keeper.recordApplied(makeEntry(index, 1, { data: new Uint8Array(900) }))
    expect([0, 40, 40, 41].map((savedIndex) => keeper.takeTrimIndex(ALL, savedIndex))).toEqual([
      undefined,
      40,
      undefined,
      41,
    ])
  })

  test('never returns the same trim index twice, and returns none after a snapshot resets the log', () => {
    const keeper = new LogRetention({ entriesMax: 1, bytesMax: 1024 * 1024 })
    for (let index = 1; index <= 10; index++) keeper.recordApplied(makeEntry(index, 1))
    expect(keeper.takeTrimIndex(ALL, ALL)).toBe(9)
    expect(keeper.takeTrimIndex(ALL, ALL)).toBeUndefined()
    for (let index = 11; index <= 20; index++) keeper.recordApplied(makeEntry(index, 1))
    keeper.reset()
    expect(keeper.takeTrimIndex(ALL, ALL)).toBeUndefined()
  })
})
