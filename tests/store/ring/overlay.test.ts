/** Rows laid over a scan give what writing them would. */
import fc from 'fast-check'
import { expect, test } from 'vitest'
import { Overlay } from '../../../src/store/ring/overlay.ts'
import { RowSpan } from '../../../src/store/row-span.ts'
import type { Row } from '../../../src/store/rows.ts'

/** Few, and often the beginning of one another. */
const KEY = fc.string({ unit: fc.constantFrom('a', 'b', 'é'), minLength: 1, maxLength: 3 })
const SECTION_MAX = 'b'.charCodeAt(0)

function bytes(text: string): Buffer {
  return Buffer.from(text, 'latin1')
}

function wantedOf(rows: ReadonlyMap<string, string>): (readonly [string, string])[] {
  return [...rows].filter(([key]) => key.charCodeAt(0) <= SECTION_MAX).sort(([a], [b]) => (a < b ? -1 : 1))
}

test('later rows win, deletions hide, keys stay in order, and later sections are left out', () => {
  fc.assert(
    fc.property(fc.array(KEY), fc.array(fc.tuple(KEY, fc.boolean())), (storedKeys, writes) => {
      const stored = new Map(storedKeys.map((key) => [key, 'stored']))
      const model = new Map(stored)
      const rows = writes.map(([key, isPut], at): Row => {
        if (isPut) model.set(key, String(at))
        else model.delete(key)
        return isPut ? { type: 'put', key: bytes(key), value: bytes(String(at)) } : { type: 'del', key: bytes(key) }
      })
      const seen: (readonly [string, string])[] = []
      const overlay = new Overlay(rows, (row) => seen.push([row.key().toString('latin1'), String(row.value())]))
      for (const [key, value] of wantedOf(stored)) overlay.take(new RowSpan(bytes(key), bytes(value)))
      overlay.finish(SECTION_MAX)
      expect(seen).toEqual(wantedOf(model))
    }),
    { numRuns: 500 },
  )
})
