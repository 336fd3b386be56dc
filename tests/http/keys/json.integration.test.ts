/** Tests the exact bytes of the JSON in keys API responses. */
import * as fc from 'fast-check'
import { describe, expect, test } from 'vitest'
import type { Chunks } from '../../../src/http/keys/chunks.ts'
import {
  jsonString,
  jsonTime,
  renderError,
  renderErrorInChunks,
  renderEvent,
  renderEventInChunks,
  renderFileInChunks,
  renderNode,
} from '../../../src/http/keys/json.ts'
import { makeEvent } from '../../../src/store/events/event.ts'
import { Children } from '../../../src/store/tree/children.ts'
import { makeDirectory, makeFile, viewNode, viewRemoved } from '../../../src/store/tree/node.ts'
import { anyText } from '../../support/any-text.ts'

describe('jsonString', () => {
  test('escapes the same characters as Go', () => {
    expect(jsonString('"\\\n\r\t\b\f\u0001<>&\u2028\u2029\ufffd')).toBe(
      '"\\"\\\\\\n\\r\\t\\u0008\\u000c\\u0001\\u003c\\u003e\\u0026\\u2028\\u2029\\ufffd"',
    )
  })

  test('leaves other characters unescaped', () => {
    expect(jsonString("/a b'\u007fé😀")).toBe('"/a b\'\u007fé😀"')
  })

  test('round-trips any text through JSON.parse', async () => {
    await fc.assert(
      fc.property(anyText(), (text) => {
        expect(JSON.parse(jsonString(text))).toBe(text)
      }),
    )
  })
})

describe('jsonTime', () => {
  test.each([
    ['2026-11-21T17:39:47.475Z', '2026-11-21T17:39:47.475Z'],
    ['2026-11-21T17:39:47.470Z', '2026-11-21T17:39:47.47Z'],
    ['2026-11-21T17:39:47.500Z', '2026-11-21T17:39:47.5Z'],
    ['2026-11-21T17:39:40.000Z', '2026-11-21T17:39:40Z'],
  ])('formats %s as %s', (iso, written) => {
    expect(jsonTime(Date.parse(iso))).toBe(written)
    // A member that corrects its clock has fractions of a millisecond.
    expect(jsonTime(Date.parse(iso) + 0.5)).toBe(written)
  })
})

describe('renderNode', () => {
  const expirationMs = Date.UTC(2026, 10, 21, 12)

  test('renders the fields in the same order as etcd', () => {
    const file = makeFile('/k', 'v', 3, 4, 10_000, expirationMs)
    expect(renderNode(file, 500)).toBe(
      '{"key":"/k","value":"v","expiration":"2026-11-21T12:00:00Z","ttl":10,"modifiedIndex":4,"createdIndex":3}',
    )
    expect(renderNode(makeFile('/k', '', 3, 4, 0, 0), 0)).toBe(
      '{"key":"/k","value":"","modifiedIndex":4,"createdIndex":3}',
    )
    const directory = makeDirectory('/d', 5, 0, 0, new Children())
    expect(renderNode(directory, 0)).toBe('{"key":"/d","dir":true,"modifiedIndex":5,"createdIndex":5}')
  })

  test('omits a ttl of zero and renders a negative ttl', () => {
    const file = makeFile('/k', 'v', 3, 3, 10_000, expirationMs)
    expect(renderNode(file, 10_500)).not.toContain('ttl')
    expect(renderNode(file, 12_500)).toContain('"ttl":-2,')
  })

  test('renders the root without a key or indexes', () => {
    expect(renderNode(makeDirectory('/', 0, 0, 0, new Children()), 0)).toBe('{"dir":true}')
  })
})

describe('renderEvent', () => {
  test('renders both node and prevNode', () => {
    const before = makeFile('/k', 'a', 3, 3, 0, 0)
    const after = makeFile('/k', 'b', 3, 9, 0, 0)
    const event = makeEvent(9, 'compareAndSwap', viewNode(after, 0), viewNode(before, 0), false, false)
    expect(renderEvent(event)).toBe(
      '{"action":"compareAndSwap","node":{"key":"/k","value":"b","modifiedIndex":9,"createdIndex":3},' +
        '"prevNode":{"key":"/k","value":"a","modifiedIndex":3,"createdIndex":3}}\n',
    )
  })

  test('renders dir: true for an expired directory', () => {
    const directory = makeDirectory('/d', 7, 0, 0, new Children())
    const event = makeEvent(9, 'expire', viewRemoved(directory, 9), viewNode(directory, 0), false, false)
    expect(renderEvent(event)).toBe(
      '{"action":"expire","node":{"key":"/d","dir":true,"modifiedIndex":9,"createdIndex":7},' +
        '"prevNode":{"key":"/d","dir":true,"modifiedIndex":7,"createdIndex":7}}\n',
    )
  })
})

test('renderError omits an empty cause', () => {
  expect(renderError(102, 'Not a file', '', 7)).toBe('{"errorCode":102,"message":"Not a file","index":7}\n')
  expect(renderError(100, 'Key not found', '/"', 7)).toBe(
    '{"errorCode":100,"message":"Key not found","cause":"/\\"","index":7}\n',
  )
})

describe('chunked rendering', () => {
  /** What a socket gets: each piece is turned into bytes alone. */
  function bytesOf(pieces: Chunks): string {
    const chunks: Buffer[] = []
    for (let next = pieces.next(); ; next = pieces.next()) {
      chunks.push(Buffer.from(next.value))
      if (next.done === true) return Buffer.concat(chunks).toString()
    }
  }

  const PIECE = 64 * 1024
  const key = '/a ,"value":"" b'
  const values = ['', 'x', '<"&>'.repeat(PIECE), `${'x'.repeat(PIECE - 1)}${'😀'.repeat(PIECE)}`, 'é'.repeat(PIECE * 2)]

  test.each(values)('an event and a key render to the same bytes in chunks as in one string', (value) => {
    for (const before of [undefined, ...values]) {
      const node = viewNode(makeFile(key, value, 4, 4, 0, 0), 0)
      const prevNode = before === undefined ? undefined : viewNode(makeFile(key, before, 3, 3, 0, 0), 0)
      const event = makeEvent(4, 'set', node, prevNode, false, false)
      expect(bytesOf(renderEventInChunks(event)) === renderEvent(event)).toBe(true)
    }
    const file = makeFile(key, value, 3, 4, 10_000, Date.UTC(2026, 10, 21))
    expect(bytesOf(renderFileInChunks(file, 500)) === `{"action":"get","node":${renderNode(file, 500)}}\n`).toBe(true)
  })

  test.each(values)('an error renders to the same bytes in chunks as in one string', (value) => {
    const error = [101, 'Compare failed', `[a != ${value}]`, 7] as const
    expect(bytesOf(renderErrorInChunks(...error)) === renderError(...error)).toBe(true)
  })
})

test('escapes each character the same way in long and short strings', () => {
  const padding = 'x'.repeat(300)
  const codes = [...Array(0x2100).keys(), 0xfeff, 0xfffd, 0xffff, 0x1f600]
  const chars = codes.map((code) => String.fromCodePoint(code))
  expect(chars.filter((char) => jsonString(padding + char) !== `"${padding}${jsonString(char).slice(1)}`)).toEqual([])
})
