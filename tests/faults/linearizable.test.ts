/** Tests that the linearizability checker finds a valid order if one exists, and reports a violation otherwise. */

import * as fc from 'fast-check'
import { expect, test } from 'vitest'
import { cases } from '../support/search.ts'
import type { AnswerBody, Asked } from './ask.ts'
import { KeyHistory, type Request } from './key-history.ts'
import { checkLinearizable, type Operation, type State } from './linearizable.ts'

const write = (calledMs: number, returnedMs: number, value: string): Operation => {
  return { calledMs, returnedMs, text: `write ${value}`, apply: () => value }
}
const read = (calledMs: number, returnedMs: number, value: State): Operation => {
  return { calledMs, returnedMs, text: `read ${value}`, apply: (state) => (state === value ? state : undefined) }
}
const NEVER = Number.POSITIVE_INFINITY

test.for<[name: string, operations: readonly Operation[]]>([
  ['no operations', []],
  ['sequential operations', [write(0, 1, 'a'), read(2, 3, 'a'), write(4, 5, 'b'), read(6, 7, 'b')]],
  ['a read during a write sees the old value', [write(0, 1, 'a'), write(2, 9, 'b'), read(3, 4, 'a')]],
  ['a read during a write sees the new value', [write(0, 1, 'a'), write(2, 9, 'b'), read(3, 4, 'b')]],
  ['concurrent writes take effect in either order', [write(0, 9, 'a'), write(0, 9, 'b'), read(10, 11, 'a')]],
  ['a write with an unknown outcome is never applied', [write(0, NEVER, 'a'), read(5, 6, null)]],
  ['a write with an unknown outcome is applied late', [write(0, NEVER, 'a'), read(5, 6, null), read(7, 8, 'a')]],
])('accepts a linearizable history: %s', ([, operations]) => {
  expect(checkLinearizable(operations)).toEqual({ is: 'linearizable' })
})

test.for<[name: string, operations: readonly Operation[]]>([
  ['a lost write', [write(0, 1, 'a'), read(2, 3, null)]],
  ['a stale read', [write(0, 1, 'a'), write(2, 3, 'b'), read(4, 5, 'a')]],
  ['a read of a value that was never written', [write(0, 1, 'a'), read(2, 3, 'x')]],
  ['a read of a value before it was written', [read(0, 1, 'a'), write(2, 3, 'a')]],
  [
    'a read of the new value, then of the old value',
    [write(0, 1, 'a'), write(2, 99, 'b'), read(3, 4, 'b'), read(5, 6, 'a')],
  ],
  [
    'a write with an unknown outcome that is applied twice',
    [write(0, NEVER, 'a'), read(1, 2, 'a'), write(3, 4, 'b'), read(5, 6, 'a')],
  ],
])('rejects a non-linearizable history: %s', ([, operations]) => {
  expect(checkLinearizable(operations)).toMatchObject({
    is: 'wrong',
    at: operations.at(-1)?.text.startsWith('read') ? operations.at(-1) : operations[0],
  })
})

test('returns "undecided" when the search exceeds its limit', () => {
  const many = Array.from({ length: 20 }, (_, n) => write(0, 100, `v${n}`))
  expect(checkLinearizable([...many, read(0, 100, 'v3')], null, 1_000)).toEqual({ is: 'undecided' })
})

/** Small histories that some order explains, with the order in which they took effect. */
const histories = fc
  .array(fc.record({ isWrite: fc.boolean(), before: fc.nat(20), after: fc.nat(20) }), { minLength: 1, maxLength: 12 })
  .map((draws) => {
    let state: State = null
    return draws.map(({ isWrite, before, after }, at) => {
      const [calledMs, returnedMs] = [at * 5 - before, at * 5 + after]
      if (!isWrite) return read(calledMs, returnedMs, state)
      state = `v${at}`
      return write(calledMs, returnedMs, state)
    })
  })

test('accepts random histories that are linearizable by construction', async () => {
  await fc.assert(fc.property(histories, (operations) => checkLinearizable(operations).is === 'linearizable'))
})

test('agrees with a brute-force search through all orders', async () => {
  const odd = fc.tuple(histories, fc.nat(), fc.nat()).map(([operations, from, to]) => {
    // One read tells what another operation left: sometimes possible, sometimes not.
    const changed = [...operations]
    const at = from % changed.length
    const { calledMs, returnedMs } = changed[at] as Operation
    changed[at] = read(calledMs, returnedMs, `v${to % changed.length}`)
    return changed.slice(0, 7)
  })
  await fc.assert(
    fc.property(odd, (operations) => {
      expect(checkLinearizable(operations).is).toBe(hasOrder(operations, null) ? 'linearizable' : 'wrong')
    }),
    { numRuns: cases(500) },
  )
})

/** The definition, as it stands: some operation that nobody precedes is first, and the rest has an order after it. */
function hasOrder(operations: readonly Operation[], state: State): boolean {
  if (operations.length === 0) return true
  return operations.some((first) => {
    if (operations.some(({ returnedMs }) => returnedMs < first.calledMs)) return false
    const after = first.apply(state)
    return (
      after !== undefined &&
      hasOrder(
        operations.filter((operation) => operation !== first),
        after,
      )
    )
  })
}

/** A history of one key from requests that come one after the other, each with the body of its answer; none is an unknown fate. */
function historyOf(steps: readonly (readonly [Request, AnswerBody?])[]): KeyHistory {
  const history = new KeyHistory()
  for (const [at, [request, body]] of steps.entries()) {
    const fate: Asked['fate'] = body === undefined ? { is: 'unknown' } : { is: 'answered', body, storeIndex: at }
    expect(history.add(request, { calledMs: at * 10, returnedMs: at * 10 + 5, fate })).toBe(true)
  }
  return history
}

const node = (value: string): AnswerBody => ({ action: 'get', node: { key: '/k', value } })
const changed = (value: string | undefined, before?: string): AnswerBody => ({
  action: 'set',
  node: { key: '/k', ...(value === undefined ? {} : { value }) },
  ...(before === undefined ? {} : { prevNode: { key: '/k', value: before } }),
})
const error = (errorCode: number, cause: string): AnswerBody => ({ errorCode, message: '', cause, index: 1 })

test('accepts a consistent history built from keys API responses', () => {
  const right = historyOf([
    [{ is: 'read' }, error(100, '/k')],
    [{ is: 'write', value: 'a' }, changed('a')],
    [{ is: 'write', value: 'b', ifValue: 'x' }, error(101, '[x != a]')],
    [{ is: 'write', value: 'c', ifValue: 'a' }],
    [{ is: 'write', value: 'd' }],
    [{ is: 'read' }, node('c')],
    [{ is: 'delete' }, changed(undefined, 'c')],
    [{ is: 'write', value: 'e', ifValue: 'c' }, error(100, '/k')],
  ])
  expect(right.check().is).toBe('linearizable')
})

test.for<[name: string, steps: Parameters<typeof historyOf>[0]]>([
  [
    'a write that reports a stale previous value',
    [
      [{ is: 'write', value: 'a' }, changed('a')],
      [{ is: 'write', value: 'b' }, changed('b')],
    ],
  ],
  [
    'a compare-and-swap that fails against a value that was never stored',
    [[{ is: 'write', value: 'b', ifValue: 'x' }, error(101, '[x != a]')]],
  ],
  [
    'a compare-and-swap with an unknown outcome that takes effect despite a false condition',
    [
      [{ is: 'write', value: 'a' }, changed('a')],
      [{ is: 'write', value: 'b', ifValue: 'x' }],
      [{ is: 'read' }, node('b')],
    ],
  ],
])('rejects a keys API history with %s', ([, steps]) => {
  expect(historyOf(steps).check().is).toBe('wrong')
})

test('rejects a response that does not match its request', () => {
  const asked = (body: AnswerBody): Asked => ({
    calledMs: 0,
    returnedMs: 1,
    fate: { is: 'answered', body, storeIndex: 1 },
  })
  const history = new KeyHistory()
  expect(history.add({ is: 'write', value: 'b', ifValue: 'a' }, asked(changed('b', 'x')))).toBe(false)
  expect(history.add({ is: 'write', value: 'b', ifValue: 'a' }, asked(error(101, '[a != a]')))).toBe(false)
  expect(history.add({ is: 'write', value: 'b' }, asked(error(105, '/k')))).toBe(false)
})
