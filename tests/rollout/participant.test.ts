/** Has a row for each transition of a participant. A row is a list of events, and the state that they lead to. */
import { expect, test } from 'vitest'
import { ParticipantMachine } from '../../src/rollout/participant.ts'
import { slotStep } from '../../src/rollout/slot.ts'
import { CONFIRMED, cohortOf, FAILURE, NEW, NEWER, OLD, ROUND, stateAfter } from './cohort.ts'

const NAMES = new Map([OLD, NEW, NEWER].map(({ id, values }) => [id, values.get('/app')[0][1]]))
const PASSING = { uptimeMs: 60_000, check: 'passing', hasPassed: true }
const VITALS = {
  works: PASSING,
  starts: { uptimeMs: 0, check: 'pending', hasPassed: false },
  sickens: { ...PASSING, check: 'failing' },
  hangs: { ...PASSING, check: 'failing', hasPassed: false },
  exits: { ...PASSING, exit: 'it exited' },
  'runs briefly': { uptimeMs: 100, check: 'none', hasPassed: false },
  'runs long': { uptimeMs: 3_000, check: 'none', hasPassed: false },
  'works briefly': { ...PASSING, uptimeMs: 100 },
  'starts slowly': { uptimeMs: 60_000, check: 'pending', hasPassed: false },
}
const target = ({ id }) => ({ target: { id, index: 3 } })
const STATES = {
  outage: { outage: 'proven' },
  'possible outage': { outage: 'possible' },
  'outage ends': {},
  stop: { failure: FAILURE },
  retest: { earlier: FAILURE, round: ROUND + 1 },
  retry: { round: ROUND + 1 },
  confirm: CONFIRMED,
  accept: { ...CONFIRMED, isAccepted: true, round: ROUND + 1 },
  revert: { ...target(OLD), round: ROUND + 1 },
  'newer change': { ...target(NEWER), round: ROUND + 1 },
  'outage in it': { ...target(NEWER), round: ROUND + 1, outage: 'proven' },
}
const INPUTS = {
  restarted: { kind: 'applied', hasRestarted: true },
  reloaded: { kind: 'applied', hasRestarted: false },
  passes: { kind: 'trial ended', failure: undefined },
  fails: { kind: 'trial ended', failure: 'no answer' },
}
const FACTS = {
  problem: { problem: { reason: 'check_cmd failed' } },
  'problem ends': { problem: undefined },
  'no process yet': { hasStarted: false },
  'keys unreadable': { newestId: undefined },
}
const TRYING = 'slot, restarted'
const PASSED = `${TRYING}, passes`
const FAILING = `${TRYING}, sickens, fails`
const BACK = `${TRYING}, exits, fails, starts, restarted`
const FLAP = 'sickens, fails, works'

/** The program works with the old version, and a round for the new one has begun. */
function play(events: string, initial = {}, start = VITALS.works) {
  const { state } = cohortOf('', { state: initial.isStopped && STATES.stop })
  const facts = { nowMs: 0, state, vitals: start, hasStarted: true, problem: undefined, newestId: NEW.id }
  const machine = new ParticipantMachine({ good: OLD, ...initial }, 5_000, facts, 'cached' in initial)
  machine.step({ kind: 'tick' }, { ...facts })
  for (const event of events.split(', ').filter(Boolean)) {
    let input = INPUTS[event] ?? { kind: 'tick' }
    if (event in VITALS) facts.vitals = VITALS[event]
    else if (event in STATES) facts.state = cohortOf('', { state: STATES[event] }).state
    else if (/^\d+ s$/.test(event)) facts.nowMs += 1000 * Number.parseInt(event, 10)
    else if (event in FACTS) Object.assign(facts, FACTS[event])
    else if (event === 'slot')
      input = { kind: 'slot', state: facts.state, settings: cohortOf('').versions.get(facts.state.target.id) }
    else expect(INPUTS).toHaveProperty([event])
    machine.step(input, { ...facts })
  }
  return { machine, facts }
}

function summaryOf({ phase, task, report }: ParticipantMachine): string {
  const { runs, trying, refused, problem, unhealthy, abstains, isProtected, fails } = report
  const flags = { busy: trying !== undefined, refuses: refused, problem, unhealthy, abstains, protected: isProtected }
  return [
    phase,
    phase === 'switching' || phase === 'applying' ? `→ ${NAMES.get(task.settings.id)}` : (NAMES.get(runs) ?? 'none'),
    ...Object.keys(flags).filter((name) => flags[name]),
    ...(fails ? [`fails ${fails}`] : []),
  ].join(', ')
}

test.each([
  ['', 'steady, old'],
  ['starts', 'steady, old, protected'],
  ['runs briefly', 'steady, old, protected'],
  ['runs long', 'steady, old'],
  ['starts slowly', 'steady, old, protected'],
  ['starts, no process yet', 'steady, old'],
  ['problem', 'steady, old, problem'],
  ['problem, problem ends', 'steady, old'],
  ['no process yet, problem', 'steady, old, problem, unhealthy, fails old'],
  ['30 s, sickens', 'steady, old, unhealthy, protected, fails old'],
  ['sickens, 9 s', 'steady, old, unhealthy, protected, fails old'],
  ['sickens, 10 s', 'steady, old, unhealthy, fails old'],
  ['sickens, 30 s', 'steady, old, unhealthy'],
  ['sickens, stop, 29 s', 'steady, old, unhealthy, abstains, fails old'],
  ['sickens, retest, 29 s', 'steady, old, unhealthy, abstains, fails old'],
  ['sickens, stop, 30 s', 'steady, old, unhealthy'],
  ['exits, stop', 'steady, old, unhealthy, fails old'],
  ['exits, works briefly', 'steady, old, unhealthy, fails old'],
  ['exits, starts slowly', 'steady, old, unhealthy, protected, fails old'],
  ['exits, runs briefly', 'steady, old, unhealthy, protected, fails old'],
  ['slot', 'applying, → new, busy'],
  [`${FAILING}, slot`, 'failing, old, busy, fails new'],
  ['stop, slot', 'steady, old'],
  ['starts, accept, slot', 'switching, → new, busy'],
  ['confirm, slot', 'applying, → new, busy'],
  ['hangs, confirm, slot', 'switching, → new, busy, unhealthy, fails old'],

  [TRYING, 'trying, old, busy'],
  ['slot, problem, reloaded', 'switching, → old, busy, refuses'],
  ['slot, outage, problem, reloaded', 'switching, → old, busy, refuses'],
  ['slot, stop', 'switching, → old, busy'],
  ['slot, accept', 'applying, → new, busy'],
  ['slot, accept, restarted, 1 s', 'steady, new'],

  [PASSED, 'unconfirmed, new'],
  [`${TRYING}, stop`, 'untested, none'],
  ['slot, reloaded, stop', 'switching, → old, busy'],
  ['slot, reloaded, passes, possible outage, sickens, fails, works, stop', 'unconfirmed, new'],
  [`${TRYING}, accept`, 'steady, new'],
  [FAILING, 'failing, old, busy, fails new'],
  [`${TRYING}, exits, fails`, 'switching, → old, busy'],
  [`${TRYING}, hangs, fails`, 'switching, → old, busy'],
  ['slot, reloaded, sickens, fails', 'switching, → old, busy'],

  [`${PASSED}, confirm`, 'steady, new'],
  [`${PASSED}, stop`, 'unconfirmed, new'],
  [`${PASSED}, sickens`, 'unconfirmed, new, protected'],
  [`${PASSED}, sickens, fails`, 'failing, new, busy, fails new'],
  [`${PASSED}, exits, fails, works, restarted, passes`, 'steady, old, refuses'],
  [`${PASSED}, newer change, ${TRYING}, exits, fails`, 'switching, → new, busy'],
  [`${PASSED}, revert, ${TRYING}, exits, fails`, 'switching, → new, busy'],
  [`${PASSED}, newer change, exits, fails, works, restarted, passes`, 'steady, old'],
  [`${PASSED}, retry, exits, fails, works, restarted, passes`, 'steady, old, refuses'],
  [
    `${PASSED}, newer change, ${BACK}, outage in it, newer change, works, passes, exits, fails, 10 s`,
    'switching, → old, busy',
  ],

  [`${TRYING}, starts, revert`, 'untested, none, protected'],
  [`${TRYING}, revert, slot`, 'switching, → old, busy'],
  [`${TRYING}, newer change, slot`, 'applying, → newer, busy'],
  [`${TRYING}, stop, exits, fails`, 'switching, → old, busy'],
  [`${TRYING}, stop, accept`, 'steady, new'],

  [`${FAILING}, 9 s`, 'failing, old, busy, fails new'],
  [`${FAILING}, 10 s`, 'switching, → old, busy'],
  [`${FAILING}, possible outage, 29 s`, 'failing, old, busy, fails new'],
  [`${FAILING}, possible outage, 30 s`, 'switching, → old, busy'],
  [`${FAILING}, possible outage, 15 s, outage ends, 9 s`, 'failing, old, busy, fails new'],
  [`${FAILING}, 3 s, works`, 'trying, old, busy'],
  [`${FAILING}, 3 s, works, 60 s, passes`, 'unconfirmed, new'],
  [`${FAILING}, accept, 1 s`, 'steady, new, unhealthy, fails old'],
  [`${TRYING}, ${FLAP}, ${FLAP}, sickens, fails`, 'switching, → old, busy, refuses'],
  [`${TRYING}, ${FLAP}, ${FLAP}, outage, sickens, fails`, 'failing, old, busy, fails new'],

  [BACK, 'recovering, old, busy'],
  [`${BACK}, works, passes`, 'steady, old, refuses'],
  [`${BACK}, 10 s`, 'recovering, old, busy, refuses'],
  [`${BACK}, exits, fails`, 'steady, old, busy, unhealthy, fails old'],
  [`${BACK}, exits, fails, 10 s`, 'steady, old, refuses, unhealthy, fails old'],
  [`${BACK}, exits, fails, outage, 10 s`, 'steady, old, unhealthy, fails old'],
  [`${BACK}, outage, outage ends, works, passes`, 'steady, old'],
  [`${TRYING}, outage, outage ends, exits, fails, works, restarted, passes`, 'steady, old'],
  [`outage, outage ends, ${BACK}, works, passes`, 'steady, old, refuses'],
  [`${BACK}, works, passes, newer change`, 'steady, old'],
  [`${BACK}, stop, works, passes`, 'steady, old'],
  ['slot, problem, reloaded, reloaded', 'steady, old, refuses, problem'],
  ['slot, problem, reloaded, reloaded, problem ends, 4 s', 'steady, old, refuses, problem'],
  ['slot, problem, reloaded, reloaded, problem ends, 5 s', 'steady, old, refuses'],

  [`exits, ${TRYING}, fails, restarted`, 'steady, old, unhealthy, abstains, fails old'],
  [`exits, ${TRYING}, fails, restarted, 15 s`, 'steady, old, unhealthy, fails old'],
  [`exits, ${TRYING}, fails, restarted, 15 s, ${TRYING}, fails, restarted, 29 s`, 'steady, old, unhealthy, abstains'],
  [`exits, ${TRYING}, works, passes`, 'unconfirmed, new'],
  [`${PASSED}, newer change, ${BACK}, hangs, fails`, 'unconfirmed, new, busy, unhealthy, fails old'],
])('%s ⇒ %s', (events, expected) => expect(summaryOf(play(events).machine)).toBe(expected))

test.each([
  [{}, '', 'steady, old, protected'],
  [{}, 'hangs, stop', 'steady, old, unhealthy'],
  [{ trial: NEW }, '', 'applying, → new, busy'],
  [{ trial: NEW }, 'stop', 'switching, → old, busy'],
  [{ trial: NEW }, 'restarted, works, passes', 'unconfirmed, new'],
  [{ trial: NEW }, 'restarted, exits, fails, restarted', 'steady, old, unhealthy, abstains'],
  [{ trial: NEW, isStopped: true }, 'restarted, works, passes', 'unconfirmed, new'],
  [{ trial: NEWER }, '', 'switching, → old, busy'],
  [{ cached: NEWER }, 'works, reloaded', 'unconfirmed, newer'],
  [{ cached: NEWER }, 'works, reloaded, sickens, fails, 9 s', 'failing, newer, busy, fails new'],
  [{ cached: NEWER }, `works, reloaded, ${TRYING}, exits, fails`, 'switching, → newer, busy'],
])('initial version, row %#: $1 ⇒ $2', (initial, events, expected) =>
  expect(summaryOf(play(events, initial, VITALS.starts).machine)).toBe(expected),
)

test.each([
  ['exits', 999, false],
  ['exits', 1_000, true],
  ['exits, works', 1_000, false],
])('with the last good version, after "%s" and %d ms, the program is started again: %s', (events, nowMs, expected) => {
  const { machine, facts } = play(events)
  const { task } = machine
  machine.step({ kind: 'tick' }, { ...facts, nowMs })
  expect(machine.task !== task).toBe(expected)
})

test.each([
  ['starts slowly', true],
  ['runs briefly', true],
  ['runs long', undefined],
  ['works briefly', undefined],
])('a new program that %s is reported as starting: %s', (events, expected) => {
  expect(play(events, {}, VITALS.starts).machine.report.isStarting).toBe(expected)
})

test.each([
  [PASSED, false],
  ['exits', true],
  [`${TRYING}, outage, sickens, fails, 1 s`, true],
  [BACK, true],
])('after "%s", time alone may cause a transition: %s', (events, expected) => {
  expect(play(events).machine.needsTicks).toBe(expected)
})

test.each([
  ['a newer version is being rolled out', '', true],
  ['it is on trial', PASSED, true],
  ['it can go back from a stopped rollout', `${PASSED}, stop`, true],
  ['it may have a refusal to report', `${BACK}, exits, fails, keys unreadable`, true],
  ['a round for the newest version has not begun', 'newer change', true],
  ['that round has not begun in 30 s of crashes', 'newer change, exits, 30 s', false],
  ['the newer version is refused, and the program has just started', 'stop, 30 s, works briefly', true],
  ['it has the newest version', `${PASSED}, confirm`, false],
  ['the newer version has failed here', `exits, ${TRYING}, fails, restarted`, false],
  ['the newer version is refused, and the program has run for long', 'stop', false],
  ['the newer version is refused, and the program keeps crashing', 'stop, exits', true],
  ['it has kept crashing for 30 s', 'stop, exits, 30 s', false],
])('the agent outlives its program if %s: %s → %s', (_, events, expected) => {
  const { machine, facts } = play(events)
  expect(machine.mayRecover(facts)).toBe(expected)
})

function writeAfter(events: string, slot, state = {}) {
  const { machine } = play(events)
  const cohort = cohortOf('', { state, slots: slot && { a: slot } })
  return slotStep(cohort, cohort.state, 'a', { name: 'a', ...machine.report }, machine)
}

const OFFERED = { isTaken: false }
const FREE = { isTaken: false, isFree: true }
test.each([
  ['', undefined, {}, undefined],
  ['', OFFERED, {}, 'take'],
  ['', { ...OFFERED, round: 1 }, {}, undefined],
  ['', OFFERED, { failure: FAILURE }, undefined],
  ['starts', OFFERED, {}, undefined],
  ['sickens', FREE, {}, undefined],
  ['sickens, 10 s', FREE, {}, 'take'],
  ['sickens, 10 s, works', FREE, {}, undefined],
  ['', { isTaken: true }, {}, 'release'],
  [TRYING, { isTaken: true }, {}, undefined],
  [PASSED, { isTaken: true }, {}, 'hold'],
  [PASSED, undefined, {}, 'hold'],
  [PASSED, undefined, { earlier: FAILURE }, undefined],
  [PASSED, { isTaken: true, passed: 0 }, {}, undefined],
  [PASSED, { isTaken: true, passed: 0 }, { rollCall: 7 }, 'hold'],
  [`${PASSED}, confirm`, { isTaken: true, passed: 0 }, CONFIRMED, undefined],
  [`${PASSED}, confirm`, OFFERED, CONFIRMED, 'release'],
  [`${BACK}, works, passes`, { isTaken: true }, {}, 'refuse'],
  [`${BACK}, works, passes`, undefined, { failure: FAILURE }, undefined],
  [PASSED, undefined, STATES['newer change'], undefined],
  ['exits, works briefly', FREE, {}, 'take'],
])('after "%s", with the slot %j and the state %j, a participant writes: %s', (events, slot, state, expected) => {
  expect(writeAfter(events, slot, state)?.name).toBe(expected)
})

test.each([
  ['a slot is taken', '', OFFERED, { value: { name: 'a', round: ROUND, isTaken: true } }],
  ['a slot has passed', PASSED, { isTaken: true }, { value: { name: 'a', round: ROUND, isTaken: true, passed: 0 } }],
  [
    'a lost slot has not passed yet',
    `${PASSED}, sickens, fails`,
    undefined,
    { value: { name: 'a', round: ROUND, isTaken: true } },
  ],
  ['a slot is released', '', { isTaken: true }, { action: 'delete' }],
])('the stored record when %s', (_, events, slot, expected) => {
  const [{ action, value }] = writeAfter(events, slot).txn.changes
  expect(value === undefined ? { action } : { value: JSON.parse(value) }).toEqual(expected)
})

test.each([
  [`${BACK}, works, passes`, 'a'],
  [`${PASSED}, exits, fails, works, restarted, passes`, undefined],
])('after "%s", the participant that must be the first to retest is %s', (events, judge) => {
  expect(stateAfter(writeAfter(events).txn).failure.judge).toBe(judge)
})
