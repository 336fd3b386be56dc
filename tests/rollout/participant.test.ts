/** Has a row for each transition of a participant. A row is a list of events, and the state that they lead to. */
import { expect, test } from 'vitest'
import { ParticipantMachine } from '../../src/rollout/participant.ts'
import { slotStep } from '../../src/rollout/slot.ts'
import { CONFIRMED, cohortOf, FAILURE, NEW, NEWER, OLD, ROUND } from './cohort.ts'

const NAMES = new Map([OLD, NEW, NEWER].map(({ id, values }) => [id, values.get('/app')[0][1]]))
const PASSING = { uptimeMs: 60_000, check: 'passing', hasPassed: true }
const VITALS = {
  works: PASSING,
  starts: { uptimeMs: 0, check: 'pending', hasPassed: false },
  sickens: { ...PASSING, check: 'failing' },
  hangs: { ...PASSING, check: 'failing', hasPassed: false },
  exits: { ...PASSING, exit: 'it exited' },
  'runs briefly': { uptimeMs: 100, check: 'none', hasPassed: false },
}
const target = ({ id }) => ({ target: { id, index: 3 } })
const STATES = {
  outage: { outage: 'proven' },
  'possible outage': { outage: 'possible' },
  'outage ends': {},
  stop: { failure: FAILURE },
  confirm: CONFIRMED,
  accept: { ...CONFIRMED, isAccepted: true, round: ROUND + 1 },
  revert: { ...target(OLD), round: ROUND + 1 },
  'newer change': { ...target(NEWER), round: ROUND + 1 },
}
const INPUTS = {
  restarted: { kind: 'applied', hasRestarted: true },
  reloaded: { kind: 'applied', hasRestarted: false },
  passes: { kind: 'trial ended', failure: undefined },
  fails: { kind: 'trial ended', failure: 'no answer' },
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
    else if (event === 'problem') facts.problem = { reason: 'check_cmd failed' }
    else if (event === 'slot')
      input = { kind: 'slot', state: facts.state, settings: cohortOf('').versions.get(facts.state.target.id) }
    else expect(INPUTS).toHaveProperty([event])
    machine.step(input, { ...facts })
  }
  return { machine, facts }
}

function summaryOf({ phase, task, report }: ParticipantMachine): string {
  const { runs, trying, refused, unhealthy, abstains, isProtected, fails } = report
  const flags = { busy: trying !== undefined, refuses: refused, unhealthy, abstains, protected: isProtected }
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
  ['sickens, 9 s', 'steady, old, unhealthy, protected, fails old'],
  ['sickens, 10 s', 'steady, old, unhealthy, fails old'],
  ['sickens, 30 s', 'steady, old, unhealthy'],
  ['sickens, stop, 29 s', 'steady, old, unhealthy, abstains, fails old'],
  ['exits, stop', 'steady, old, unhealthy, fails old'],
  ['exits, runs briefly', 'steady, old, unhealthy, protected, fails old'],
  ['slot', 'applying, → new, busy'],
  [`${FAILING}, slot`, 'failing, old, busy, fails new'],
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

  [`exits, ${TRYING}, fails, restarted`, 'steady, old, unhealthy, abstains, fails old'],
  [`exits, ${TRYING}, fails, restarted, 15 s`, 'steady, old, unhealthy, fails old'],
  [`exits, ${TRYING}, fails, restarted, 15 s, ${TRYING}, fails, restarted, 29 s`, 'steady, old, unhealthy, abstains'],
  [`exits, ${TRYING}, works, passes`, 'unconfirmed, new'],
  [`${PASSED}, newer change, ${BACK}, hangs, fails`, 'unconfirmed, new, busy, unhealthy, fails old'],
])('%s ⇒ %s', (events, expected) => expect(summaryOf(play(events).machine)).toBe(expected))

test.each([
  [{}, '', 'steady, old, protected'],
  [{ trial: NEW }, '', 'applying, → new, busy'],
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

test('a program that has exited with the last good version is started again after a second', () => {
  const hasNewTask = (nowMs) => {
    const { machine, facts } = play('exits')
    const { task } = machine
    machine.step({ kind: 'tick' }, { ...facts, nowMs })
    return machine.task !== task
  }
  expect([999, 1_000].map(hasNewTask)).toEqual([false, true])
})

test.each([
  ['a newer version is being rolled out', '', true],
  ['it is on trial', PASSED, true],
  ['it has the newest version', `${PASSED}, confirm`, false],
  ['the newer version has failed here', `exits, ${TRYING}, fails, restarted`, false],
  ['the newer version is refused, and the program has run for long', 'stop', false],
  ['the newer version is refused, and the program keeps crashing', 'stop, exits', true],
  ['it has kept crashing for 30 s', 'stop, exits, 30 s', false],
])('the agent outlives its program if %s: %s → %s', (_, events, expected) => {
  const { machine, facts } = play(events)
  expect(machine.mayRecover(facts)).toBe(expected)
})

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
])('after "%s", with the slot %j and the state %j, a participant writes: %s', (events, slot, state, expected) => {
  const { machine } = play(events)
  const cohort = cohortOf('', { state, slots: slot && { a: slot } })
  expect(slotStep(cohort, cohort.state, 'a', { name: 'a', ...machine.report }, machine)?.name).toBe(expected)
})
