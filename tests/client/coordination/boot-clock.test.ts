/** Tests that the session clock includes system sleep, and does not mistake jitter or drift of the coarse uptime clock for sleep. */
import { expect, test } from 'vitest'
import { BootClock } from '../../../src/client/coordination/boot-clock.ts'

function rig() {
  const world = { steadyMs: 500, uptimeMs: 90_000 }
  const clock = new BootClock(
    () => world.steadyMs,
    () => world.uptimeMs,
    50,
  )
  const pass = (ms: number, asleepMs = 0): number => {
    world.steadyMs += ms
    world.uptimeMs += ms + asleepMs
    return clock.nowMs()
  }
  return { world, clock, pass }
}

test('the clock includes time during which the machine was asleep', () => {
  const { pass } = rig()
  expect(pass(10)).toBe(510)
  expect(pass(10, 60_000)).toBe(60_520)
  expect(pass(10)).toBe(60_530)
  expect(pass(0, 1_000)).toBe(61_530)
})

test('ignores jitter in the system uptime clock but accumulates short sleeps', () => {
  const { world, clock, pass } = rig()
  for (const jitterMs of [10, -20, 49, -39]) {
    world.uptimeMs += jitterMs
    expect(clock.nowMs()).toBe(500)
  }
  expect(pass(0, 30)).toBe(500)
  expect(pass(0, 30)).toBe(560)
})

test('never goes backwards when the system uptime clock does', () => {
  const { world, clock, pass } = rig()
  expect(pass(0, 5_000)).toBe(5_500)
  world.uptimeMs -= 100_000
  expect(clock.nowMs()).toBe(5_500)
  expect(pass(10)).toBe(5_510)
})
