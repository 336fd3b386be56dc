/**
 * Tests the ledger of confirmed and rejected values. If it drops too many records it hides rule violations, and if it drops too few it
 * reports false ones.
 */
import { expect, test } from 'vitest'
import { Ledger } from './ledger.ts'

const BAD = '/app/title@5-leaks'
const good = ['/app/log@1-works', '/app/pool@2-works', '/app/title@3-works']
const EARLIER = '/app/font@0-works'
const target = ['/app/log@1-works', '/app/theme@4-works', EARLIER, BAD]

test.for([
  ['ends', 'the bad key', '/app/title'],
  ['ends', 'a key that was set with it', '/app/theme'],
  ['ends', 'a key that was removed with it', '/app/pool'],
  ['ends', 'a key that got an earlier value back with it', '/app/font'],
  ['keeps', 'a key that the change left alone', '/app/log'],
  ['keeps', 'a new key', '/app/host'],
])('the ledger %s the rejection of a value after a write to %s', ([outcome, , key]) => {
  const ledger = new Ledger()
  for (const value of [...good, EARLIER]) ledger.confirmed.set(value, 0)
  ledger.refuse({ good, target }, 1)
  ledger.lift(key)
  expect(ledger.isRefused(BAD, 2)).toBe(outcome === 'keeps')
})

test.for([
  [true, 'has taken its turn', {}, {}],
  [false, 'has not taken its turn yet', { isTaken: false }, {}],
  [false, 'has passed', { passed: 0 }, {}],
  [false, 'has a turn of an earlier round', { round: 8 }, {}],
  [false, 'waits for another', { name: 'web-2' }, {}],
  [false, 'is forced by an operator', {}, { isAccepted: true }],
])('isTrying returns %s for a confirmed version and a participant that %s', ([expected, , ofTurn, ofState]) => {
  const ledger = new Ledger()
  const state = { good: { id: 'a' }, target: { id: 'a' }, round: 9, ...ofState }
  ledger.noteState('/_rollouts/web/lane/state', state, () => good.join(' '))
  const value = JSON.stringify({ round: 9, name: 'web-1', isTaken: true, ...ofTurn })
  expect(ledger.isTrying('web-1', [{ key: '/_rollouts/web/lane/turns/1', value }])).toBe(expected)
})

test.for([
  [true, 'has vanished with its turn', {}],
  [false, 'still reports', { others: [{ key: '/_rollouts/web/lane/copies/1', value: '{}' }] }],
  [false, 'has not taken its turn', { isTaken: false }],
  [false, 'belongs to another release', { paths: ['/app/db'] }],
  [false, 'was trying other values', { value: '/app/title@9-works' }],
])('hasDiedWith returns %s for a participant that %s', ([expected, , given]) => {
  const { others = [], isTaken = true, paths = ['/app'], value = BAD } = given
  const ledger = new Ledger()
  const state = { good: { id: 'good' }, target: { id: 'target' }, paths: ['/app'] }
  ledger.noteState('/_rollouts/web/lane/state', state, (id) => ({ good, target })[id].join(' '))
  const turn = { key: '/_rollouts/web/lane/turns/1', value: JSON.stringify({ isTaken }) }
  expect(ledger.hasDiedWith(value, paths, [turn, ...others])).toBe(expected)
})
