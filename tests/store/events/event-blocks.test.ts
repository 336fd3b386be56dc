/** Tests how events are split into blocks, and which blocks the history window keeps. */
import { describe, expect, test } from 'vitest'
import type { Event } from '../../../src/store/events/event.ts'
import { blocksOf, EventWindow, lastIndexOf, rowBytes } from '../../../src/store/events/event-blocks.ts'
import { command, StoreRig } from '../../support/store-rig.ts'

/** Events that count as 100 bytes each. */
function small(count: number): Event[] {
  const rig = new StoreRig()
  return Array.from({ length: count }, (_, at) => rig.do(command.create(`/${100 + at}`, 'v'.repeat(32))))
}

describe('event blocks', () => {
  test('end with the event that reaches the size limit, and hold each event once with its entry index', () => {
    const events = small(7)
    expect(blocksOf(events, [11, 12, 13, 14, 15, 16, 17], 300)).toEqual([
      { events: events.slice(0, 3), entryIndexes: [11, 12, 13], bytes: 300 },
      { events: events.slice(3, 6), entryIndexes: [14, 15, 16], bytes: 300 },
      { events: events.slice(6), entryIndexes: [17], bytes: 100 },
    ])
  })

  test("count an event's previous value towards their size", () => {
    const rig = new StoreRig()
    const events = ['v'.repeat(300_000), '', ''].map((value) => rig.do(command.set('/k', value)))
    expect(blocksOf(events).map(lastIndexOf)).toEqual([1, 2, 3])
  })

  test('are not created for an empty event list', () => {
    expect(blocksOf([])).toEqual([])
  })
})

describe('the history window', () => {
  const newOf = (events) => ({ events, entryIndexes: [], sizes: events.map(rowBytes) })

  test('creates no block for new events that are already outside the window', () => {
    const blocks = new EventWindow(1600).add(newOf(small(7)), 3)
    expect(blocks.map(({ events }) => events.map(({ index }) => index))).toEqual([
      [4, 5],
      [6, 7],
    ])
  })

  test('uses blocks of an eighth of its size when it is small, and drops the oldest block whole', () => {
    const window = new EventWindow(1600)
    const events = small(17)
    expect(window.add(newOf(events.slice(0, 16)), 0).map(lastIndexOf)).toEqual([2, 4, 6, 8, 10, 12, 14, 16])
    expect(window.trim(0)).toBe(0)
    window.add(newOf(events.slice(16)), 0)
    expect(window.trim(0)).toBe(2)
  })

  test('frees the space of fully expired blocks, and still counts a partly expired one', () => {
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

  test('rejects a block that overlaps the previous one', () => {
    const window = new EventWindow(1000)
    window.addExisting(1, 5, 1)
    expect(() => window.addExisting(5, 6, 1)).toThrow('follow each other')
  })
})
