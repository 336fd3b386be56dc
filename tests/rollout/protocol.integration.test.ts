/**
 * Tests rollout decisions under a seeded schedule. Any participant may act as coordinator at any time, and all have a stale view of the
 * store. Transactions arrive late or lose their responses, and participants join, die or are presumed dead.
 */
import * as fc from 'fast-check'
import { expect, test } from 'vitest'
import { CoordinatorMachine } from '../../src/rollout/coordinator.ts'
import { needsNewRound } from '../../src/rollout/new-round.ts'
import { cohortKeysOf, isRoundActive, parseCohort } from '../../src/rollout/records.ts'
import { slotStep } from '../../src/rollout/slot.ts'
import { statusOf } from '../../src/rollout/status.ts'
import { beginRound } from '../../src/rollout/writes.ts'
import { cases } from '../support/search.ts'

const LANE = '/_rollouts/web/1'
const KEYS = cohortKeysOf(LANE)
const SHARE = 0.34
const COPIES_MAX = 9

/** A version named `bad` fails on every copy, and one named `deadly` takes the agent along. */
class World {
  index = 1
  keys = new Map()
  newest = { id: 'good0', index: 1 }
  copies = []
  late = []
  /** How many copies have begun each round. */
  tried = new Map()
  born = 0
  nowMs = 0
  /** Parsed once for each state of the keys. */
  #lane

  get lane() {
    this.#lane ??= { ...parseCohort(LANE, this.keys.values()), versions: new Map() }
    return this.#lane
  }

  commit({ conditions = [], changes }) {
    const holds = ({ key, prevExist, prevIndex, action }) => {
      const now = this.keys.get(key)
      if (now === undefined) return !prevExist && prevIndex === undefined && action !== 'delete'
      return prevExist !== false && (prevIndex ?? now.modifiedIndex) === now.modifiedIndex
    }
    if (![...conditions, ...changes].every(holds)) return false
    const before = this.lane.state
    for (const { key, value } of changes) {
      this.index += 1
      if (value === undefined) this.keys.delete(key)
      else this.keys.set(key, { path: key, value, modifiedIndex: this.index })
    }
    this.#lane = undefined
    const { state, reports } = this.lane
    check(state === undefined || state.good.id.startsWith('good'), 'a bad version became the last good one')
    check((state?.target.index ?? 0) >= (before?.target.index ?? 0), 'the target went back in time')
    const busy = [...reports].filter(
      ([id, { trying }]) => trying !== undefined && !this.copies.find((copy) => copy.id === id)?.wasCutOff,
    )
    check(busy.length <= SHARE * COPIES_MAX, 'too many copies are busy')
    check(new Set(busy.map(([, { trying }]) => trying)).size <= 1, 'a round began before the last was cleared up')
    return true
  }

  change(kind) {
    this.index += 1
    if (this.lane.state !== undefined)
      this.newest = { id: kind === 'revert' ? this.lane.state.good.id : `${kind}${this.index}`, index: this.index }
  }

  join() {
    const id = `c${this.born++}`
    if (this.copies.length < COPIES_MAX)
      this.copies.push({
        id,
        report: { name: id },
        lane: this.lane,
        newest: this.newest,
        machine: new CoordinatorMachine(SHARE),
      })
  }

  die(copy) {
    this.copies = this.copies.filter((other) => other !== copy)
    if (copy.wasCutOff) this.expire(copy)
    else this.late.push({ changes: [{ action: 'delete', key: KEYS.report(copy.id) }] })
  }

  expire(copy) {
    copy.wasCutOff = true
    this.keys.delete(KEYS.report(copy.id))
    this.#lane = undefined
  }

  see(copy) {
    copy.lane = this.lane
  }

  read(copy) {
    copy.newest = this.newest
  }

  deliver() {
    if (this.late.length > 0) this.commit(this.late.shift())
  }

  lead({ lane, newest, machine }, isLate) {
    const settings = { id: newest.id, values: new Map() }
    this.nowMs += 20
    const decision = needsNewRound({ cohort: lane, others: [], settings, index: newest.index }, 0)
      ? beginRound(lane, { paths: [], live: [], good: lane.state?.good ?? newest, target: newest })
      : machine.step(lane, lane.state, [], this.nowMs)?.txn
    if (decision !== undefined && isLate) this.late.push(decision)
    else if (decision !== undefined) this.commit(decision)
  }

  act(copy, isAnswerLost) {
    const reporting = (report) => ({ action: 'set', key: KEYS.report(copy.id), value: JSON.stringify(report) })
    const { lane, id } = copy
    const { state } = lane
    Object.assign(copy.report, { runs: copy.report.runs ?? state?.good.id, heard: state?.rollCall ?? 0 })
    if (!isRoundActive(state, copy.report.trying ?? 0)) copy.version = undefined
    const step = state && slotStep(lane, state, id, copy.report, { isOnTrial: true, mayStop: () => 'with capacity' })
    const report = step?.name === 'take' ? { ...copy.report, trying: state.round, refused: undefined } : copy.report
    const wasStopped = this.lane.state?.phase === 'stopped'
    const isMade = this.commit({ ...step?.txn, changes: [...(step?.txn.changes ?? []), reporting(report)] })
    if (!isMade || isAnswerLost || step?.name !== 'take') return
    Object.assign(copy, { report, version: state.target.id })
    const count = (this.tried.get(report.trying) ?? 0) + 1
    this.tried.set(report.trying, count)
    check(!wasStopped, 'a copy took a change that had been stopped')
    check(count === 1 || copy.version.startsWith('good'), 'a bad version reached a second copy')
  }

  /** A trial ends, or the way back from one. */
  work(copy) {
    const { version, report } = copy
    copy.version = undefined
    if (version?.startsWith('deadly')) this.die(copy)
    else if (version?.startsWith('bad')) report.refused = { round: report.trying, version, reason: 'it is bad' }
    else Object.assign(report, { runs: version ?? report.runs, trying: undefined })
  }

  /** Without faults, until nothing is left to do. */
  settle() {
    for (let pass = 0; pass < 120; pass += 1) {
      this.nowMs += 200
      while (this.late.length > 0) this.deliver()
      for (const copy of this.copies) for (const step of ['see', 'read', 'lead', 'act', 'work']) this[step](copy)
    }
    check(this.copies.length === 0 || this.lane.slots.size === 0, 'a turn has outlived its round')
    return statusOf(this.lane)
  }
}

function check(holds, otherwise) {
  if (!holds) throw new Error(otherwise)
}

const WEIGHTS = { see: 80, act: 60, lead: 30, work: 20, read: 15, deliver: 8, join: 3, change: 2, expire: 2, die: 1 }
const event = fc.tuple(
  fc.constantFrom(...Object.entries(WEIGHTS).flatMap(([name, weight]) => Array(weight).fill(name))),
  fc.nat(1000),
  fc.nat(4).map((n) => n === 4),
)

test('a bad version reaches only one participant, and the next good one reaches all after any faults', async () => {
  let rounds = 0
  const property = fc.property(
    fc.integer({ min: 1, max: COPIES_MAX }),
    fc.noShrink(fc.noBias(fc.array(event, { minLength: 1500, maxLength: 1500 }))),
    (size, events) => {
      const world = new World()
      for (let at = 0; at < size; at += 1) world.join()
      for (const [name, pick, isFaulty] of events) {
        if (world.copies.length === 0) world.join()
        if (name === 'change') world.change(['good', 'good', 'bad', 'deadly', 'revert'][pick % 5])
        else world[name](world.copies[pick % world.copies.length], isFaulty)
      }
      rounds += world.tried.size
      world.settle()
      world.join()
      world.change('good')
      expect(world.settle()).toMatchObject({ phase: 'done', good: world.newest, updated: world.copies.length })
      world.change('deadly')
      expect(world.settle()).toMatchObject({
        phase: 'stopped',
        updated: 0,
        failure: { reason: expect.stringContaining('during its turn') },
      })
    },
  )
  await fc.assert(property, { numRuns: cases(150) })
  expect(rounds).toBeGreaterThan(cases(150))
})

test('an update slot that was taken late is not revoked by a coordinator that saw its holder as gone', () => {
  const world = new World()
  for (let at = 0; at < 3; at += 1) world.join()
  world.settle()
  world.change('bad')
  const [first, lead] = world.copies
  world.read(lead)
  while (world.lane.slots.size === 0 && world.nowMs < 60_000) {
    for (const step of ['see', 'act']) for (const copy of world.copies) world[step](copy)
    world.lead(lead)
  }
  world.expire(first)
  for (const copy of world.copies) world.see(copy)
  world.act(first)
  world.lead(lead)
  expect(world.lane.slots.get(first.id)).toMatchObject({ isTaken: true })
})
