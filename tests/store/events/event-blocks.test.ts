/** Where a block of events ends, and which blocks the window keeps. */
import { describe, expect, test } from 'vitest'
import type { Event } from '../../../src/store/events/event.ts'
import { blocksOf, EventWindow, lastIndexOf, rowBytes } from '../../../src/store/events/event-blocks.ts'
import { command, StoreRig } from '../../support/store-rig.ts'

/** Events that count as 100 bytes each. */
function small(count: number): Event[] {
  const rig = new StoreRig()
  return Array.from({ length: count }, (_, at) => rig.do(command.create(`/${100 + at}`, 'v'.repeat(32))))
}

describe('blocks', () => {
  test('end with the event that reaches the bound, and have each event once, with its entry', () => {
    const events = small(7)
    expect(blocksOf(events, [11, 12, 13, 14, 15, 16, 17], 300)).toEqual([
      { events: events.slice(0, 3), entryIndexes: [11, 12, 13], bytes: 300 },
      { events: events.slice(3, 6), entryIndexes: [14, 15, 16], bytes: 300 },
      { events: events.slice(6), entryIndexes: [17], bytes: 100 },
    ])
  })

  test('count the previous value too', () => {
    const rig = new StoreRig()
    const events = ['v'.repeat(300_000), '', ''].map((value) => rig.do(command.set('/k', value)))
    expect(blocksOf(events).map(lastIndexOf)).toEqual([1, 2, 3])
  })

  test('of no events are none', () => {
    expect(blocksOf([])).toEqual([])
  })
})

describe('the window', () => {
  const newOf = (events) => ({ events, entryIndexes: [], sizes: events.map(rowBytes) })

  test('makes no block of new events that have left it already', () => {
    const blocks = new EventWindow(1600).add(newOf(small(7)), 3)
    expect(blocks.map(({ events }) => events.map(({ index }) => index))).toEqual([
      [4, 5],
      [6, 7],
    ])
  })

  test('that is small makes blocks of an eighth of itself, and loses the oldest whole', () => {
    const window = new EventWindow(1600)
    const events = small(17)
    expect(window.add(newOf(events.slice(0, 16)), 0).map(lastIndexOf)).toEqual([2, 4, 6, 8, 10, 12, 14, 16])
    expect(window.trim(0)).toBe(0)
    window.add(newOf(events.slice(16)), 0)
    expect(window.trim(0)).toBe(2)
  })

  test('has the room of blocks that hold nothing wanted, and counts one that is partly wanted', () => {
    const window = new EventWindow(250)
    window.addExisting(1, 10, 100)
    window.addExisting(11, 20, 100)
    expect(window.trim(10)).toBe(10)
    window.addExisting(21, 30, 100)
    expect(window.trim(15)).toBe(15)
    window.addExisting(31, 40, 100)
    expect(window.trim(15)).toBe(20)
  })

  test('keeps the newest block however large it is', () => {
    const window = new EventWindow(10)
    window.addExisting(1, 1, 1000)
    window.addExisting(2, 2, 1000)
    expect(window.trim(0)).toBe(1)
  })

  test('takes blocks in order only', () => {
    const window = new EventWindow(1000)
    window.addExisting(1, 5, 1)
    expect(() => window.addExisting(5, 6, 1)).toThrow('follow each other')
  })
})
