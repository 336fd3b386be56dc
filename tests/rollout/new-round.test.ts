/** Has a row for each reason to begin a round, or to wait. `cohort.ts` explains the letters. */
import { expect, test } from 'vitest'
import { needsNewRound, planRound } from '../../src/rollout/new-round.ts'
import { settingsOf } from '../../src/rollout/settings.ts'
import { CONFIRMED, cohortOf, FAILURE, NEW, NEWER, OLD, ROUND, STATE_INDEX, stateAfter } from './cohort.ts'

/** It keeps the change of `NEW`, and adds another key. */
const MORE = settingsOf(new Map([['/app', [...NEW.values.get('/app'), ['/app/more', '1']]]]))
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
  ['other keys change, and the round lacks capacity', MORE, { ownRound: ROUND, letters: 'nO' }, true],
  ['other keys change, and the round has stopped', MORE, { ownRound: ROUND, state: { failure: FAILURE } }, true],
  ['another cohort has confirmed other values in between', NEW, { other: confirmedAt(NEWER, 20) }, true],
  ['another cohort has confirmed the same values in between', NEW, { other: confirmedAt(NEW, 20) }, false],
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
])('%s begins a round', (_, settings, given, expected) => {
  expect(stateAfter(planRound(viewOf(settings, given), { name: 'a', good: OLD }, undefined).txn)).toMatchObject(
    expected,
  )
})
