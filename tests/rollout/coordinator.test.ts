/** Has a row for each transition of the coordinator, and for each reason to wait. `cohort.ts` explains the letters. */
import { expect, test } from 'vitest'
import { CoordinatorMachine } from '../../src/rollout/coordinator.ts'
import { needsVolunteer } from '../../src/rollout/queue.ts'
import { statusOf } from '../../src/rollout/status.ts'
import { CONFIRMED, cohortOf, FAILURE, NEW, NEWER, ROUND, STATE_INDEX, stateAfter } from './cohort.ts'

const OFFERED = { isTaken: false }
const TAKEN = { isTaken: true }
const PASSED = { isTaken: true, passed: STATE_INDEX }
const STOPPED = { failure: FAILURE }
const INHERITED = { failure: { ...FAILURE, lane: '/_rollouts/web/2' } }
const RETEST = { earlier: { ...FAILURE, judge: '1' } }
const ACCEPTED = { ...CONFIRMED, isAccepted: true }
const called = (given) => ({ ...given, state: { rollCall: STATE_INDEX, ...given.state } })

/** Answers a roll call if there is one. @returns the decision, the phase after it, and the participants that it concerns. */
function decide(letters, { others = [], share = 1, roundAgeMs = 60_000, ...given } = {}) {
  const machine = new CoordinatorMachine(share)
  const cohort = cohortOf(letters, called({ size: letters.length, ...given }))
  const otherCohorts = others.map(([theirs, more = {}]) => cohortOf(theirs, called({ ...more, name: '2' })))
  machine.ownRound = { round: ROUND, atMs: -roundAgeMs }
  const step = (nowMs) => machine.step(cohort, cohort.state, otherCohorts, nowMs)
  let decision = [step(-1_000), step(0)].find((one) => one && !one.isUpkeep)
  const hasCalled = decision?.name === 'roll call'
  if (hasCalled) decision = step(1_100)
  if (decision === undefined || decision.isUpkeep) return 'wait'
  expect(hasCalled).toBe(['offer', 'confirm'].includes(decision.name))
  const ids = decision.txn.changes.slice(1).map(({ key }) => key.at(-1))
  const { phase, outage } = stateAfter(decision.txn)
  return [decision.name, ids.join(''), `→ ${phase}`, outage].filter(Boolean).join(' ')
}

test.each([
  ['the first healthy name is the canary', 'OOO', {}, 'offer 0 → trial'],
  ['a batch follows the canary', 'NOOOOO', { share: 0.34, slots: { 0: PASSED } }, 'offer 12 → trial'],
  ['a batch must end before the next', 'NtOOOO', { slots: { 0: PASSED, 1: TAKEN } }, 'wait'],
  ['an offer is still open', 'OOOO', { slots: { 0: OFFERED } }, 'wait'],
  ['a participant is about to stop the round', 'rOO', {}, 'wait'],
  ['it has refused in an earlier round', 'ROO', {}, 'offer 0 → trial'],
  ['the only one with the target is unhealthy', 'XOOOOO', {}, 'offer 1 → trial'],
  ['one that cannot render is no canary', 'bOOO', {}, 'offer 1 → trial'],
  ['all healthy participants have passed', 'NNx', { slots: { 0: PASSED, 1: PASSED } }, 'confirm → confirmed'],
  ['one that has passed is silent', 'NN', { slots: { 0: PASSED, 1: { ...PASSED, passed: 0 } } }, 'wait'],
  ['one in another cohort is silent', 'N', { others: [['N', { slots: { 0: { ...PASSED, passed: 0 } } }]] }, 'wait'],
  ['a holder has no report', 'O', { slots: { 9: TAKEN } }, 'stop → stopped'],
  ['it held a slot of an earlier round', 'O', { slots: { 9: { ...TAKEN, round: 1 } } }, 'withdraw 9 → trial'],
  ['a holder has no report after its trial', 'O', { slots: { 9: PASSED } }, 'stop → stopped'],
  ['an offer has no report', 'O', { slots: { 9: OFFERED } }, 'withdraw 9 → trial'],
  ['a slot is from an earlier round', 'N', { slots: { 0: { ...PASSED, round: 1 } } }, 'withdraw 0 → trial'],
  ['a new round waits for a start', 'NNs', { roundAgeMs: 0 }, 'wait'],
  ['a new round begins at once if none is starting', 'OO', { roundAgeMs: 0 }, 'offer 0 → trial'],
  ['a new round does not wait for a start if most are down', 'xxs', { roundAgeMs: 0 }, 'offer 0 → trial'],
  ['an old round does not wait for a start', 'NNs', {}, 'confirm → confirmed'],
  ['an unhealthy participant is no canary', 'xOOO', {}, 'offer 1 → trial'],
  ['it is one if no other can be', 'axO', {}, 'offer 1 → trial'],
  ['another cohort has refused the change', 'OO', { others: [['O', { state: STOPPED }]] }, 'stop → stopped'],
  ['another cohort has the canary', 'OOOO', { others: [['N', { slots: { 0: PASSED } }]] }, 'wait'],
  ['another cohort has confirmed the change', 'OO', { others: [['N', { state: CONFIRMED }]] }, 'offer 0 → trial'],
  [
    'it has confirmed, and still has a slot',
    'OO',
    { others: [['N', { state: CONFIRMED, slots: { 0: PASSED } }]] },
    'offer 0 → trial',
  ],
  ['both cohorts have a canary that passed', 'NO', { others: [['N', { slots: { 0: PASSED } }]] }, 'offer 1 → trial'],
  [
    'all are down, so the other canary is no reason to wait',
    'xx',
    { others: [['N', { slots: { 0: PASSED } }]] },
    'offer 0 → trial',
  ],
  [
    'a silent holder in another cohort is gone',
    'N',
    { others: [['', { state: CONFIRMED, slots: { 9: { ...PASSED, passed: 0 } } }]] },
    'confirm → confirmed',
  ],
  ['another cohort has only inherited a refusal', 'OO', { others: [['O', { state: INHERITED }]] }, 'offer 0 → trial'],
  ['another cohort uses up the batch', 'NOOO', { share: 0.2, others: [['t']] }, 'wait'],
  ['most old participants have just failed', 'FffO', {}, 'outage → trial proven'],
  ['as many old participants work', 'FfO', {}, 'wait'],
  ['one that has long been unhealthy does not work', 'Ffx', {}, 'outage → trial proven'],
  ['all have failed with the new version', 'FF', {}, 'outage → trial possible'],
  ['no trial begins in an outage', 'OOfff', { minHealthy: 0, state: { outage: 'proven' } }, 'wait'],
  ['the outage is over', 'OO', { state: { outage: 'proven' } }, 'outage → trial'],
])('trial: %s', (_, letters, given, expected) => expect(decide(letters, given)).toBe(expected))

test.each([
  ['slots are removed', 'N', { state: STOPPED, slots: { 0: PASSED } }, 'withdraw 0 → stopped'],
  ['one participant works', 'xxxO', { state: STOPPED }, 'wait'],
  ['all are down', 'x', { state: STOPPED }, 'retest → retest'],
  ['most are down, and the rest are starting', 'xxs', { state: STOPPED }, 'retest → retest'],
  ['half are starting', 'xs', { state: STOPPED }, 'wait'],
  ['all are starting', 'sss', { state: STOPPED }, 'wait'],
  ['all abstain', 'aa', { state: STOPPED }, 'wait'],
  ['all are down, but one is still going back', 'xxt', { state: INHERITED, others: [['O']] }, 'wait'],
  ['the other cohort still refuses', 'O', { state: INHERITED, others: [['O', { state: STOPPED }]] }, 'wait'],
  ['the other cohort no longer refuses', 'O', { state: INHERITED, others: [['O']] }, 'resume → trial'],
])('stopped: %s', (_, letters, given, expected) => expect(decide(letters, given)).toBe(expected))

test.each([
  ['the participant that refused goes first', 'OOO', { state: RETEST }, 'offer 1 → retest'],
  ['it is gone', 'O', { state: RETEST }, 'stop → stopped'],
  ['it is gone, and another is still busy', 'v', { state: RETEST }, 'wait'],
  ['it has not passed, and another has the target', 'NOOO', { state: RETEST }, 'offer 1 → retest'],
  ['it is unhealthy, and another works', 'Ox', { state: RETEST }, 'stop → stopped'],
  ['all are down', 'ax', { state: RETEST }, 'offer 1 → retest'],
  ['it has passed', 'ONO', { state: RETEST, slots: { 1: PASSED } }, 'offer 02 → retest'],
  ['all have passed', 'NN', { state: RETEST, slots: { 1: PASSED } }, 'confirm → confirmed'],
  ['another refusal is overruled', 'OO', { state: RETEST, others: [['O', { state: STOPPED }]] }, 'offer 1 → retest'],
])('retest: %s', (_, letters, given, expected) => expect(decide(letters, given)).toBe(expected))

test.each([
  ['nothing is left to do', 'NN', { state: CONFIRMED }, 'wait'],
  ['failures mean nothing if all have the target', 'FF', { state: CONFIRMED }, 'wait'],
  ['they do if some lag behind', 'ffN', { state: CONFIRMED }, 'outage → confirmed proven'],
  ['those with the target are witnesses too', 'fNt', { state: CONFIRMED }, 'wait'],
  ['a slot in use stays', 't', { state: CONFIRMED, slots: { 0: TAKEN } }, 'wait'],
  ['unhealthy and healthy participants catch up together', 'NNxO', { state: CONFIRMED }, 'offer 23 → confirmed'],
  ['slots are removed', 'N', { state: CONFIRMED, slots: { 0: PASSED } }, 'withdraw 0 → confirmed'],
  ['a lost holder stops nothing', 'N', { state: CONFIRMED, slots: { 9: TAKEN } }, 'withdraw 9 → confirmed'],
  ['all lag behind, as after a restore', 'OOO', { state: CONFIRMED }, 'offer 0 → confirmed'],
  ['unhealthy participants catch up at once', 'Naxx', { state: CONFIRMED, share: 0.1 }, 'offer 123 → confirmed'],
  ['catching up needs capacity too', 'nO', { state: CONFIRMED }, 'wait'],
  ['an operator overrules health and capacity', 'xOO', { state: ACCEPTED, minHealthy: 3 }, 'offer 012 → accepted'],
])('confirmed or accepted: %s', (_, letters, given, expected) => expect(decide(letters, given)).toBe(expected))

test.each([
  ['O', {}, 'offer 0 → trial', /gap/],
  ['O', { minHealthy: 2 }, 'offer 0 → trial', /gap/],
  ['O', { size: 2 }, 'wait', /1 serving, and --min-healthy keeps 1; copies that have left/],
  ['OOo', {}, 'offer 2 → trial', /^$/],
  ['nO', { minHealthy: 0.1 }, 'wait', /1 serving, and --min-healthy keeps 1$/],
  ['nO', { minHealthy: 0 }, 'offer 1 → trial', /^$/],
  ['nOO', { minHealthy: 2 }, 'wait', /2 serving, and --min-healthy keeps 2$/],
  ['NOOOOO', {}, 'offer 123 → trial', /^$/],
  ['NoOOOO', {}, 'offer 123 → trial', /^$/],
  ['nEE', {}, 'offer 1 → trial', /^$/],
  ['E', {}, 'offer 0 → trial', /^$/],
  ['kO', { size: 2 }, 'wait', /^$/],
  ['kOO', {}, 'offer 1 → trial', /^$/],
  ['uO', {}, 'wait', /1 serving/],
  ['u', {}, 'offer 0 → trial', /gap/],
  ['NOx', { minHealthy: 1 }, 'offer 1 → trial', /^$/],
  ['Ns', {}, 'confirm → confirmed', /^$/],
  ['OO', { state: ACCEPTED, minHealthy: 3 }, 'offer 01 → accepted', /^$/],
  ['pO', {}, 'wait', /1 serving/],
  ['VV', {}, 'offer 0 → trial', /^$/],
  ['NO', { minHealthy: 2, others: [['O']] }, 'offer 1 → trial', /waiting/],
  ['NO', { minHealthy: 2, others: [['O', { slots: { 0: OFFERED } }]] }, 'wait', /waiting/],
])('capacity: participants %s with %j: %s', (letters, given, expected, warning) => {
  expect(decide(letters, given)).toBe(expected)
  expect(statusOf(cohortOf(letters, called(given))).warning ?? '').toMatch(warning)
})

test.each([
  ['O', { hasGap: true }],
  ['OO', {}],
  ['oO', { isFree: true }],
])('the offer to the first of %s says %j', (letters, expected) => {
  const machine = new CoordinatorMachine(1)
  const cohort = cohortOf(letters, called({ size: letters.length }))
  const { txn } = [0, 1_000, 2_000].map((nowMs) => machine.step(cohort, cohort.state, [], nowMs)).at(-1)
  expect(JSON.parse(txn.changes[1].value)).toEqual({ ...OFFERED, name: '0', round: ROUND, ...expected })
})

test.each([
  [TAKEN, /during its turn/],
  [PASSED, /after its turn/],
])('the slot %j without a report is explained as %s', (slot, reason) => {
  expect(statusOf(cohortOf('O', { slots: { 9: slot } })).failure.reason).toMatch(reason)
})

test('the status lists silent and unhealthy participants, but none that has crashed and left', () => {
  expect(statusOf(cohortOf('KxC')).copies.map(({ name }) => name)).toEqual(['0', '1'])
})

test('no participant volunteers while a killed one may hold a slot', () => {
  const slots = { 0: { ...PASSED, passed: 7 } }
  expect(needsVolunteer([cohortOf('NKK', { slots })], NEW.id, false)).toBe(false)
  expect(needsVolunteer([cohortOf('tKK', { slots: { 0: TAKEN } })], NEW.id, false)).toBe(true)
})

test('participants that were killed with their slots are no evidence against the last good version', () => {
  expect(needsVolunteer([cohortOf('ODD')], NEWER.id, false)).toBe(true)
  expect(needsVolunteer([cohortOf('ODD', { slots: { 1: TAKEN, 2: TAKEN } })], NEWER.id, false)).toBe(false)
})

test('a roll call waits a second for its last answer, counts for three, and covers one offer', () => {
  const machine = new CoordinatorMachine(1)
  const step = (letters, state, nowMs) => {
    const cohort = cohortOf(letters, { state, size: 9, minHealthy: 1 })
    return machine.step({ ...cohort, stateIndex: STATE_INDEX + nowMs }, cohort.state, [], nowMs)?.name
  }
  expect([
    step('OOO', {}, 0),
    step('OOk', { rollCall: STATE_INDEX }, 999),
    step('OOk', { rollCall: STATE_INDEX }, 3_100),
    step('OOk', { rollCall: STATE_INDEX + 3_100 }, 3_101),
    step('OOk', { rollCall: STATE_INDEX + 3_100 }, 3_102),
  ]).toEqual(['roll call', undefined, 'roll call', 'offer', 'roll call'])
})

test("a coordinator leaves another's roll call a second to be answered", () => {
  const machine = new CoordinatorMachine(1)
  const cohort = cohortOf('OO', { state: { rollCall: 7 }, size: 3 })
  expect([0, 999, 1_000].map((nowMs) => machine.step(cohort, cohort.state, [], nowMs)?.name)).toEqual([
    undefined,
    undefined,
    'roll call',
  ])
})

test.each([
  ['a new peak is recorded after a roll call', 'NNNk', 2, ['roll call', '3', '3', '3']],
  ['it is renewed every 30 s while the group has that size', 'NN', 2, ['roll call', 'refresh', 'refresh']],
  ['it expires after a scale-down', 'NN', 3, []],
  ['one participant needs no record', 'N', 0, []],
  ['a group without --min-healthy needs no record', 'EE', 0, []],
])('size: %s', (_, letters, size, expected) => {
  const machine = new CoordinatorMachine(1)
  const cohort = cohortOf(letters, called({ size, state: STOPPED }))
  const writes = [0, 1_000, 2_000, 3_000, 32_000].map((nowMs) => {
    const { name, txn } = machine.step(cohort, cohort.state, [], nowMs) ?? {}
    return name === 'size' ? (txn.changes[0].value ?? 'refresh') : name
  })
  expect(writes.filter(Boolean)).toEqual(expected)
})

test.each([
  ['xx', false, true],
  ['ss', false, true],
  ['xv', false, false],
  ['xi', false, true],
  ['Ox', false, false],
  ['OK', false, false],
  ['OKK', false, true],
  ['NKK', false, true],
  ['KKD', false, false],
  ['ss', true, false],
  ['sS', true, true],
  ['OS', true, false],
])(
  'with the reports %s, and the newest version refused: %s, a participant that starts tries it: %s',
  (letters, isRefused, expected) => {
    expect(needsVolunteer([cohortOf(letters)], NEW.id, isRefused)).toBe(expected)
  },
)
