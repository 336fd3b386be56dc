/**
 * Tests the invariants of the program lifecycle for any order of inputs. The model tracks its own state, and never reads it from the state
 * machine.
 */
import assert from 'node:assert/strict'
import { expect, test } from 'vitest'
import { Lifecycle } from '../../src/lifecycle/lifecycle.ts'
import { Prng } from '../sim/prng.ts'
import { SEED, sized } from '../support/search.ts'

class World {
  nowMs = 0
  trace = []
  /** The one that is alive. */
  program
  /** The address as readers may believe it. `unlistedMs`: when we asked for its removal. `goneMs`: when the store confirmed that. */
  address
  confirmations = []
  /** All that were ever started, since results may arrive late. */
  checks = []
  version = 0
  forces = 0

  constructor(random, seen) {
    Object.assign(this, { random, seen })
    this.settings = {
      check: random.pick(['none', 'for rollouts', 'always', 'always']),
      lingerMs: random.pick([0, 50]),
      ...{ startTimeoutMs: 300, unlistTimeoutMs: 70, killTimeoutMs: 200, abandonTimeoutMs: 90, stopSignal: 'SIGTERM' },
    }
    this.life = new Lifecycle(this.settings)
  }

  give(input) {
    const outputs = this.life.step(input, this.nowMs)
    this.trace.push(`${this.nowMs} ${JSON.stringify(input)} -> ${JSON.stringify(outputs)}`)
    for (const output of outputs) {
      assert(!this.hasEnded, 'nothing happens after the end')
      this.seen.add(output.signal ?? output.kind)
      this[output.kind]?.(output)
    }
    if (this.program?.isForeign && outputs.some(({ kind }) => kind === 'signal')) this.give({ kind: 'signal refused' })
  }

  start() {
    assert(this.program === undefined, 'never two programs at once')
    assert(!this.isStopAsked, 'no start after a stop')
    this.program = { version: this.version, isForeign: !this.isCalm && this.random.chance(0.05) }
  }

  signal({ signal }) {
    const { program, address, settings, nowMs } = this
    if (signal === 'SIGKILL')
      return assert(nowMs >= program.stoppedMs + settings.killTimeoutMs, 'killed only after the timeout')
    const isForced = signal === 'SIGINT' && this.forces-- > 0
    if (address !== undefined) {
      const goneMs = Math.min(address.goneMs ?? Infinity, (address.unlistedMs ?? Infinity) + settings.unlistTimeoutMs)
      assert(
        nowMs >= goneMs + (isForced ? 0 : settings.lingerMs),
        'never stopped while listed, unless the store is away',
      )
    }
    assert(isForced || program.stoppedMs === undefined, 'one stop signal')
    if (!program.isForeign) program.stoppedMs ??= nowMs
  }

  list() {
    assert(this.program !== undefined && this.program.stoppedMs === undefined, 'only a running program is listed')
    assert(this.settings.check !== 'always' || this.program.passes, 'never listed before the check has passed')
    this.address = {}
  }

  unlist({ id }) {
    if (this.address !== undefined) this.address.unlistedMs ??= this.nowMs
    this.confirmations.push({ id, address: this.address })
  }

  deregister(output) {
    assert(output.crash === undefined || !this.isStopAsked, 'a planned stop is no crash')
    this.isDeregistered = true
    this.unlist(output)
  }

  'start checks'({ id }) {
    this.checks.push({ id, program: this.program })
  }

  end() {
    assert(this.isDeregistered && (this.program === undefined || this.program.isForeign), 'nothing is left at the end')
    this.hasEnded = true
  }

  check({ id, program }, status) {
    if (id === this.checks.at(-1).id) program.passes = status !== 'critical'
    this.give({ kind: 'checked', id, health: { status, output: status, isSuccess: status !== 'critical' } })
  }

  exit(status, mayRecover) {
    this.program = undefined
    this.give({ kind: 'exited', status, mayRecover })
  }

  change() {
    this.version += 1
    this.give({ kind: 'version' })
  }

  stop(isDelivered) {
    this.isStopAsked = true
    if (isDelivered && this.program) this.program.stoppedMs ??= this.nowMs
    this.give({ kind: 'stop', isAlreadySignalled: isDelivered })
  }

  /** The machine gets only the ticks that it has asked for. */
  pass(ms) {
    const untilMs = this.nowMs + ms
    for (let ticks = 0; this.life.dueMs <= untilMs; ticks += 1) {
      assert(ticks < 20, 'no busy loop')
      this.nowMs = Math.max(this.nowMs, this.life.dueMs)
      this.give({ kind: 'tick' })
    }
    this.nowMs = untilMs
  }

  act() {
    const { random, checks, confirmations } = this
    const status = random.pick(['passing', 'passing', 'warning', 'critical'])
    const rarely = (action) => () => random.chance(0.1) && action()
    random.pick([
      () => this.pass(random.below(30)),
      () => this.pass(random.below(150)),
      () => this.change(),
      () => checks.length > 0 && this.check(checks.at(-1), status),
      () => checks.length > 0 && this.check(random.pick(checks), status),
      () => this.program?.stoppedMs !== undefined && this.exit(143, false),
      () => this.give({ kind: 'hold', isHeld: random.chance(0.2) }),
      () => this.give({ kind: random.pick(['trial', 'cancel trial']), settleMs: random.pick([0, 40, Infinity]) }),
      () => {
        if (confirmations.length === 0) return
        const [{ id, address }] = confirmations.splice(random.below(confirmations.length), 1)
        if (address !== undefined) address.goneMs ??= this.nowMs
        this.give({ kind: 'unlisted', id })
      },
      rarely(() => this.program && this.exit(random.below(2), random.chance(0.7))),
      rarely(() => this.stop(random.chance(0.2))),
      rarely(() => this.isStopAsked && ++this.forces && this.give({ kind: 'force', signal: 'SIGINT' })),
    ])()
  }

  /** With a store that never answers again. */
  finish() {
    const { unlistTimeoutMs: unlistMs, lingerMs, killTimeoutMs: killMs, abandonTimeoutMs: abandonMs } = this.settings
    this.isCalm = true
    if (!this.isDeregistered && !this.program?.isForeign) {
      this.give({ kind: 'hold', isHeld: false })
      this.change()
      this.pass(unlistMs + lingerMs)
      if (this.program.stoppedMs !== undefined) this.exit(0, false)
      if (this.checks.length > 0) this.check(this.checks.at(-1), 'passing')
      assert.deepEqual([this.program.version, this.address], [this.version, {}], 'the newest version serves')
    }
    this.stop(false)
    this.pass(unlistMs + lingerMs + killMs + abandonMs)
    if (this.program && !this.hasEnded) {
      assert(
        this.trace.some((line) => line.includes('SIGKILL')),
        'a program that does not stop is killed',
      )
      this.exit(137, false)
    }
    assert(this.hasEnded, 'a stop ends in time')
  }
}

test('the lifecycle invariants hold for any order of checks, exits, signals, versions and clock ticks', () => {
  const seen = new Set()
  for (let seed = SEED; seed < SEED + sized(2_000, 100_000); seed += 1) {
    const world = new World(new Prng(seed), seen)
    try {
      for (let steps = world.random.below(150); steps > 0 && !world.hasEnded; steps -= 1) world.act()
      world.finish()
    } catch (cause) {
      throw new Error(`TEST_SEED=${seed}: ${cause.message}\n${world.trace.slice(-20).join('\n')}`, { cause })
    }
  }
  expect([...seen]).toEqual(expect.arrayContaining(['list', 'trialEnded', 'SIGTERM', 'SIGINT', 'SIGKILL', 'end']))
})
