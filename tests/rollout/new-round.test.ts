/** Has a row for each reason to begin a round, or to wait. `cohort.ts` explains the letters. */
import { expect, test } from 'vitest'
import { fixedChange, needsNewRound, planRound } from '../../src/rollout/new-round.ts'
import { isInProgress } from '../../src/rollout/queue.ts'
import {
  CONFIRMED,
  cohortOf,
  FAILURE,
  MORE,
  NEW,
  NEWER,
  OLD,
  OLD_AND_MORE,
  ROUND,
  STATE_INDEX,
  stateAfter,
} from './cohort.ts'

const TAKEN = { 0: { isTaken: true } }
const confirmedAt = ({ id }, index) => ({ state: { good: { id, index }, target: { id, index } } })

function viewOf(settings, { letters = 'OO', index = 50, other = undefined, ...given } = {}) {
  const cohort = cohortOf(letters, given)
  const others = other === undefined ? [] : [cohortOf('', { ...other, name: '2' })]
  return { settings, index, cohort, others, scope: { directory: cohort.directory, paths: ['/app'], live: [] } }
}

test.each([
  ['the keys match the target', NEW, {}, false],
  ['the change on trial is replaced', NEWER, { slots: TAKEN }, true],
  ['the coordinator has an older view', NEWER, { index: 1 }, false],
  ['the state was copied from another cluster', NEWER, confirmedAt(NEW, STATE_INDEX + 1), true],
  ['other keys change during a trial', MORE, { slots: TAKEN }, false],
  ['other keys change before the first slot', MORE, { ownRound: ROUND }, false],
  ['other keys change during a roll call', MORE, { ownRound: ROUND, letters: 'Ok', size: 2 }, false],
  ['other keys change, and the round may be days old', MORE, {}, true],
  ['other keys change, and the last one that may is on trial', MORE, { slots: TAKEN, letters: 'FO' }, false],
  [
    'other keys change, and a holder is silent',
    MORE,
    { slots: { 0: { isTaken: true, passed: 7 } }, letters: 'nO' },
    false,
  ],
  ['other keys change, and no participant is healthy', MORE, { ownRound: ROUND, letters: 'xx' }, true],
  ['other keys change during an outage', MORE, { slots: TAKEN, state: { outage: 'proven' } }, true],
  ['other keys change after the confirmation', MORE, { ownRound: ROUND, state: CONFIRMED }, true],
  ['a volunteer has started with the newest keys', MORE, { ownRound: ROUND, letters: 'mOO' }, true],
  ['other keys change, and the round lacks capacity', MORE, { ownRound: ROUND, letters: 'nO' }, true],
  ['other keys change, and the round has stopped', MORE, { ownRound: ROUND, state: { failure: FAILURE } }, true],
  ['another cohort has confirmed other values in between', NEW, { other: confirmedAt(NEWER, 20) }, true],
  ['another cohort has confirmed the same values in between', NEW, { other: confirmedAt(NEW, 20) }, false],
  ['another cohort has confirmed other values earlier', NEW, { other: confirmedAt(NEWER, 1) }, false],
  ['another cohort is ahead of this view', NEW, { other: confirmedAt(NEWER, 60) }, false],
])('a round begins if %s: $3', (_, settings, { ownRound = 0, ...given }, expected) => {
  expect(needsNewRound(viewOf(settings, given), ownRound)).toBe(expected)
})

test.each([
  ['a change', NEWER, { state: CONFIRMED }, { phase: 'trial', good: { id: NEW.id } }],
  ['a revert', OLD, { state: { failure: FAILURE } }, { phase: 'confirmed', good: { index: 50 } }],
  ['a fix', NEWER, { state: { failure: FAILURE } }, { phase: 'trial', good: { id: OLD.id } }],
  ['a change on top of a refused one', MORE, { state: { failure: FAILURE } }, { phase: 'retest', earlier: FAILURE }],
  ['a change on top of an unconfirmed one', MORE, {}, { phase: 'trial', target: { since: 2 } }],
  ['a change after one in another cohort', MORE, { other: confirmedAt(NEWER, 20) }, { good: { id: NEWER.id } }],
  [
    'a change that another cohort has confirmed',
    NEWER,
    { other: confirmedAt(NEWER, 20) },
    { phase: 'trial', good: { id: OLD.id } },
  ],
])('%s begins a round', (_, settings, given, expected) => {
  expect(stateAfter(planRound(viewOf(settings, given), { name: 'a', good: OLD }, undefined).txn)).toMatchObject(
    expected,
  )
})

test.each([
  ['a fix', NEWER, { failure: FAILURE }, ['/app/key']],
  ['a change on top of a refused one', MORE, { failure: FAILURE }, []],
  ['a change during a trial', NEWER, {}, []],
])('the refused keys that %s declares fixed', (_, settings, state, expected) => {
  expect(fixedChange(viewOf(settings, { state })).map(([key]) => key)).toEqual(expected)
})

test.each([
  ['the values that its participant runs', OLD, [OLD], 'confirmed'],
  ['newer values', NEW, [OLD, NEW], 'trial'],
])('the first round of a cohort finds %s', (_, settings, saves, phase) => {
  const view = viewOf(settings)
  const first = { ...view, cohort: { ...view.cohort, state: undefined } }
  const planned = planRound(first, { name: 'a', good: OLD }, undefined)
  expect([needsNewRound(first, 0), planned.saves, stateAfter(planned.txn).phase]).toEqual([true, saves, phase])
  expect(stateAfter(planned.txn).target.since).toBeUndefined()
})

test('a change on top of a refused one is not blamed for it, and keeps the last good version', () => {
  const planned = (other) => {
    const view = viewOf(MORE, { state: { failure: FAILURE }, other })
    return stateAfter(planRound(view, { name: 'a', good: OLD }, undefined).txn)
  }
  expect(planned().target.since).toBeUndefined()
  expect(planned(confirmedAt(OLD_AND_MORE, 20))).toMatchObject({ phase: 'retest', good: { id: OLD.id } })
})

test('a pipeline need not wait while participants catch up with a confirmed version', () => {
  expect([{}, CONFIRMED].map((state) => isInProgress(cohortOf('Nt', { state }), []))).toEqual([true, false])
})
