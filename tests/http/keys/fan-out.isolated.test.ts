/** Tests when events are written to the sockets of watch streams. The clock is fake, and writes advance it. */

import type { ServerResponse } from 'node:http'
import * as fc from 'fast-check'
import { afterEach, beforeEach, expect, test, vi } from 'vitest'
import { FanOut, StreamSink } from '../../../src/http/keys/fan-out.ts'
import { type Event, makeEvent } from '../../../src/store/events/event.ts'
import { cases } from '../../support/search.ts'

const NODE = { key: '/k', dir: false, expirationMs: undefined, ttlSeconds: 0, modifiedIndex: 1, createdIndex: 1 }

beforeEach(() => void vi.useFakeTimers())
afterEach(() => void vi.unstubAllGlobals().useRealTimers())

/** A stream whose first event has just been written, which took `writeMs`. */
function streamAfterWrite(writeMs: number) {
  const written: string[] = []
  const write = (bytes: Buffer): void => {
    if (written.push(bytes.toString()) === 1) vi.advanceTimersByTime(writeMs)
  }
  const socket = { write, writableLength: 0, writableHighWaterMark: 65_536 }
  const sink = new StreamSink({ req: { httpVersionMinor: 1 }, socket } as unknown as ServerResponse)
  const fanOut = new FanOut(1024 * 1024, 1000)
  const send = (text: string): void => {
    expect(fanOut.enqueue(sink, { rendered: Buffer.from(text) } as unknown as Event)).toBe(true)
    vi.advanceTimersByTime(0)
  }
  send('a')
  return { written, send, fanOut, sink }
}

test('writes each event without delay while socket writes are fast', () => {
  const { written, send } = streamAfterWrite(0)
  send('b')
  expect(written).toEqual(['a', 'b'])
})

test.each([
  [4, 4],
  [500, 10],
])('after writes that took %i ms, batches the events of the next %i ms into one write', (writeMs, restMs) => {
  const { written, send } = streamAfterWrite(writeMs)
  send('b')
  vi.advanceTimersByTime(restMs - 1)
  send('c')
  expect(written).toEqual(['a'])
  vi.advanceTimersByTime(2)
  expect(written).toEqual(['a', 'bc'])
})

test("flushes early so that the batching delay never fills a stream's buffer", () => {
  const { written, send } = streamAfterWrite(10)
  send('b'.repeat(20_000))
  expect(written).toHaveLength(2)
})

test('a watcher that is catching up skips the batching delay', () => {
  const { written, send, fanOut, sink } = streamAfterWrite(10)
  send('b')
  void fanOut.ready(sink)
  vi.advanceTimersByTime(0)
  expect(written).toEqual(['a', 'b'])
})

/** So many streams, whose writes take a millisecond each. Passes of the loop come only when they are asked for. */
function crowd(count: number) {
  let nowMs = 0
  const passes: (() => void)[] = []
  vi.stubGlobal('performance', { now: () => nowMs })
  vi.stubGlobal('setImmediate', (act: () => void) => passes.push(act))
  const written = Array.from({ length: count }, (): string[] => [])
  const sinks = written.map((writes) => {
    const write = (bytes: Buffer | string): void => {
      writes.push(bytes.toString())
      nowMs += 1
    }
    const socket = { write, writableLength: 0, writableHighWaterMark: 65_536 }
    return new StreamSink({ req: { httpVersionMinor: 1 }, socket, end: write } as unknown as ServerResponse)
  })
  const fanOut = new FanOut(1024 * 1024, 1000)
  const send = (text: string): void => {
    const event = eventOf(text)
    for (const sink of sinks) fanOut.enqueue(sink, event)
  }
  const pass = (): void => {
    for (const act of passes.splice(0)) act()
  }
  return { written, sinks, fanOut, send, pass, isIdle: () => passes.length + vi.getTimerCount() === 0 }
}

function eventOf(text: string): Event {
  return makeEvent(1, 'set', { ...NODE, value: text }, undefined, false, false)
}

/** The values in each write. */
function valuesOf(writes: readonly string[]): string[] {
  return writes.map((text) => Array.from(text.matchAll(/"value":"(\w*)"/g), ([, value]) => value).join(''))
}

test('writes a single event to many streams in time slices, with no delay between slices', () => {
  const { written, send, pass } = crowd(5)
  send('a')
  for (const served of [2, 4, 5]) {
    pass()
    expect(written.flat()).toHaveLength(served)
  }
})

test('writes a single event to many long polls in time slices', () => {
  const { written, sinks, fanOut, pass } = crowd(5)
  for (const { response } of sinks) fanOut.endPoll(response, eventOf('a'))
  for (const served of [2, 4, 5]) {
    pass()
    expect(written.flat()).toHaveLength(served)
  }
})

test('while events keep arriving, pauses between time slices and batches events into shared writes', () => {
  const { written, send, pass } = crowd(6)
  send('a')
  pass()
  send('b')
  pass()
  send('c')
  pass()
  expect(written.map(valuesOf)).toEqual([['a'], ['a'], ['ab'], ['ab'], [], []])
  vi.advanceTimersByTime(2)
  expect(written.map(valuesOf).slice(4)).toEqual([['abc'], ['abc']])
})

test('flushes all streams in one event loop iteration when the backlog of events is large', () => {
  const { written, send, pass } = crowd(5)
  send('a'.repeat(200_000))
  send('b')
  pass()
  expect(written.flat()).toHaveLength(5)
})

test('each stream gets its events once and in order under any interleaving of slices, delays and catch-up', async () => {
  const STREAMS = 7
  const someStream = fc.nat(STREAMS - 1)
  const someStep = fc.oneof(
    fc.record({ to: fc.uniqueArray(someStream), isAgain: fc.boolean() }),
    fc.record({ asks: someStream }),
    fc.constantFrom('pass' as const, 'time' as const),
  )
  await fc.assert(
    fc.property(fc.array(someStep, { size: 'medium' }), (steps) => {
      const { written, sinks, fanOut, pass, isIdle } = crowd(STREAMS)
      const wanted = sinks.map(() => '')
      let event = eventOf('first')
      for (const [at, step] of steps.entries()) {
        if (step === 'pass') pass()
        else if (step === 'time') vi.advanceTimersByTime(2)
        else if ('asks' in step) void fanOut.ready(sinks[step.asks] as StreamSink)
        else {
          // Those that catch up get an event after the others have.
          if (!step.isAgain) event = eventOf(`e${at}`)
          for (const stream of step.to) {
            fanOut.enqueue(sinks[stream] as StreamSink, event)
            wanted[stream] += event.node.value ?? ''
          }
        }
      }
      for (let left = 100; left > 0 && !isIdle(); left -= 1) {
        pass()
        vi.advanceTimersByTime(10)
      }
      expect(written.map((writes) => valuesOf(writes).join(''))).toEqual(wanted)
      expect([isIdle(), event.rendered]).toEqual([true, undefined])
    }),
    { numRuns: cases(300) },
  )
})
