/** Tests the row encoding: key order, round trips of values, and detection of corruption. */
import * as fc from 'fast-check'
import { describe, expect, test } from 'vitest'
import { ByteReader, ByteWriter } from '../../../src/store/bytes.ts'
import { makeEvent } from '../../../src/store/events/event.ts'
import {
  decodeEventRuns,
  decodeEvents,
  encodeEvents,
  eventHeaderBytes,
  eventKey,
  indexOfEventKey,
} from '../../../src/store/events/event-rows.ts'
import { NumberQueue } from '../../../src/store/events/number-queue.ts'
import {
  decodeNode,
  decodeStateMetadata,
  encodeNode,
  encodeStateMetadata,
  nodeKey,
  pathOfKey,
  type StateMetadata,
  zeroCounters,
} from '../../../src/store/saving/rows.ts'
import { Children } from '../../../src/store/tree/children.ts'
import { makeDirectory, makeFile, type NodeView } from '../../../src/store/tree/node.ts'

const text = fc.string({ unit: 'grapheme', maxLength: 30 })
const index = fc.integer({ min: 0, max: Number.MAX_SAFE_INTEGER })
const stamp = fc.integer({ min: -(2 ** 50), max: 2 ** 50 })

describe('node rows', () => {
  test('a file survives encoding and decoding', async () => {
    const file = fc.tuple(text, text, index, index, fc.integer({ min: 0, max: 3 }), stamp)
    await fc.assert(
      fc.property(file, ([name, value, created, modified, deadline, expiration]) => {
        const node = makeFile(`/${name}`, value, created, modified, deadline, deadline === 0 ? 0 : expiration)
        expect(decodeNode(node.key, encodeNode(new ByteWriter(), node))).toEqual(node)
      }),
    )
  })

  test('an empty directory survives encoding and decoding', () => {
    const node = makeDirectory('/d', 7, 50, 60, new Children())
    expect(decodeNode('/d', encodeNode(new ByteWriter(), node))).toEqual(node)
  })

  test('the row key contains the path, and a parent sorts before its children', async () => {
    const writer = new ByteWriter()
    await fc.assert(
      fc.property(text, text, (parent, child) => {
        const above = nodeKey(writer, `/${parent}`)
        const below = nodeKey(writer, `/${parent}/${child}`)
        expect(pathOfKey(below)).toBe(`/${parent}/${child}`)
        expect(Buffer.compare(above, below)).toBe(-1)
      }),
    )
  })

  test.each([[[]], [[0]], [[99, 0, 0, 0, 0, 0, 0, 0, 0]], [[1, 0x7f, 0xf8, 0, 0, 0, 0, 0, 0]]])(
    'decoding the bytes %j fails with MUSTER_DATA_DAMAGED',
    (bytes) => {
      expect(() => decodeNode('/k', Buffer.from(bytes))).toThrow(
        expect.objectContaining({ code: 'MUSTER_DATA_DAMAGED' }),
      )
    },
  )
})

describe('the state metadata row', () => {
  const marks: StateMetadata = {
    appliedIndex: 12,
    appliedTerm: 3,
    stampMs: 4567,
    storeIndex: 11,
    clearedTo: 2,
    counters: { ...zeroCounters(), getsFail: 4, expireCount: 9 },
  }

  test('survives encoding and decoding', () => {
    expect(decodeStateMetadata(encodeStateMetadata(new ByteWriter(), marks))).toEqual(marks)
  })

  test('fails with MUSTER_DATA_FORMAT_NEWER if it has a newer version', () => {
    const value = Buffer.from(encodeStateMetadata(new ByteWriter(), marks))
    value[0] = 2
    expect(() => decodeStateMetadata(value)).toThrow(expect.objectContaining({ code: 'MUSTER_DATA_FORMAT_NEWER' }))
  })
})

describe('event rows', () => {
  const view = fc.record({
    key: fc.constant('/key'),
    value: fc.option(text, { nil: undefined }),
    expirationMs: fc.option(stamp, { nil: undefined }),
    ttlSeconds: stamp,
    modifiedIndex: index,
    createdIndex: index,
  })
  const node = view.map(
    (fields): NodeView => ({
      ...fields,
      dir: fields.value === undefined,
      ttlSeconds: fields.expirationMs === undefined ? 0 : fields.ttlSeconds,
    }),
  )
  const event = fc
    .record({
      action: fc.constantFrom('set', 'create', 'update', 'compareAndSwap', 'delete', 'compareAndDelete', 'expire'),
      node,
      prevNode: fc.option(node, { nil: undefined }),
      created: fc.boolean(),
    })
    .map((fields) =>
      makeEvent(fields.node.modifiedIndex, fields.action, fields.node, fields.prevNode, fields.created, false),
    )

  test('events survive encoding and decoding, and their indexes can be read from the header alone', async () => {
    await fc.assert(
      fc.property(fc.array(fc.tuple(event, fc.constantFrom(1, 1, 2, 2 ** 40)), { maxLength: 8 }), (steps) => {
        let index = 0
        const events = steps.map(([one, step]) => {
          index += step
          return { ...one, index, node: { ...one.node, modifiedIndex: index } }
        })
        const value = encodeEvents(new ByteWriter(), events)
        expect(decodeEvents(value)).toEqual(events)
        const runs = decodeEventRuns(value.subarray(0, eventHeaderBytes(value)))
        const indexes = runs.flatMap(([first, last]) => Array.from({ length: last - first + 1 }, (_, n) => first + n))
        expect(indexes).toEqual(events.map((one) => one.index))
      }),
    )
  })

  test('row keys sort in index order', async () => {
    await fc.assert(
      fc.property(index, index, (a, b) => {
        expect(Buffer.compare(eventKey(a), eventKey(b))).toBe(Math.sign(a - b))
        expect(indexOfEventKey(eventKey(a))).toBe(a)
      }),
    )
  })

  test('a truncated row fails with MUSTER_DATA_DAMAGED', async () => {
    const value = encodeEvents(new ByteWriter(), await fc.sample(event, 3))
    for (let length = 1; length < value.length; length += 1) {
      expect(() => decodeEvents(value.subarray(0, length))).toThrow(
        expect.objectContaining({ code: 'MUSTER_DATA_DAMAGED' }),
      )
    }
  })
})

test('buffers returned by ByteWriter are not overwritten by later writes', async () => {
  await fc.assert(
    fc.property(fc.array(fc.string({ unit: 'grapheme', maxLength: 2000 }), { maxLength: 100 }), (texts) => {
      const writer = new ByteWriter()
      const pieces = texts.map((one) => {
        writer.u64(texts.length)
        writer.string(one)
        writer.bytes(Buffer.from(one))
        return writer.finish()
      })
      for (const [at, piece] of pieces.entries()) {
        const reader = new ByteReader(piece)
        expect(reader.u64()).toBe(BigInt(texts.length))
        expect(reader.string()).toBe(texts[at])
        expect(reader.text()).toBe(texts[at])
      }
    }),
    { numRuns: 30 },
  )
})

test('NumberQueue returns numbers in insertion order', async () => {
  await fc.assert(
    fc.property(fc.array(fc.option(fc.integer()), { maxLength: 400, size: 'max' }), (steps) => {
      const queue = new NumberQueue()
      const wanted: number[] = []
      for (const step of steps) {
        if (step !== null) {
          queue.push(step)
          wanted.push(step)
        } else if (wanted.length > 0) {
          expect(queue.shift()).toBe(wanted.shift())
        }
        expect(queue.length).toBe(wanted.length)
        if (wanted.length > 0) expect([queue.first(), queue.last()]).toEqual([wanted[0], wanted.at(-1)])
      }
    }),
  )
})
