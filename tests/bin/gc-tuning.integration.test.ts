/** Tests that the V8 flags that keep garbage collection pauses short take effect. */
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { NODE, ROOT } from '../support/child.ts'
import { startChild } from '../support/scratch.ts'

const TUNING = `
  import { tuneGarbageCollector } from ${JSON.stringify(join(ROOT, 'bin/musterd/gc-tuning.ts'))}
  if (process.argv[1] === 'tuned') tuneGarbageCollector()`

/** Allocates as a member under load does, and prints the most MiB that the young generation held once it had grown. */
const ALLOCATING = `
  import { getHeapSpaceStatistics } from 'node:v8'
  const kept = []
  let most = 0
  for (let pass = 0; pass < 4000; pass++) {
    for (let at = 0; at < 1000; at++) kept[(pass * 1000 + at) % 100_000] = { pass, at }
    await new Promise(setImmediate)
    const young = getHeapSpaceStatistics().find((space) => space.space_name === 'new_space')
    if (pass > 2000) most = Math.max(most, young.space_used_size)
  }
  console.log(most / 2 ** 20)`

/**
 * Makes a full collection with a small heap, and then two with a large one. The heap grows in one step, to keep the trace short: V8 drops
 * what does not fit into the pipe.
 */
const GROWING = `
  gc()
  globalThis.kept = new Array(20_000_000).fill(0)
  const isHeard = new Promise((heard) => {
    new PerformanceObserver((list) => list.getEntries().some((entry) => entry.detail.kind === 4) && heard()).observe({ type: 'gc' })
  })
  gc()
  const alive = setInterval(() => {}, 1000)
  await isHeard.then(() => new Promise(setImmediate))
  clearInterval(alive)
  gc()`

async function outputOf(program: string, how: string, flags: readonly string[]): Promise<string> {
  const child = startChild(NODE, [...flags, '--input-type=module', '-e', TUNING + program, how])
  expect({ code: (await child.exited).code, stderr: child.stderr }).toEqual({ code: 0, stderr: '' })
  return child.stdout
}

async function youngMebibytes(how: string, ...flags: string[]): Promise<number> {
  return Number(await outputOf(ALLOCATING, how, [...flags, '--no-allocation-site-pretenuring']))
}

/** By which factor V8 lets the small heap grow, and the large one. Told to save memory, it would not choose 4 by itself. */
async function growth(limitMebibytes: number): Promise<{ small: number; large: number }> {
  const flags = ['--expose-gc', '--trace-gc-verbose', '--optimize-for-size', `--max-old-space-size=${limitMebibytes}`]
  const trace = await outputOf(GROWING, 'tuned', flags)
  const factors = [...trace.matchAll(/\[HeapController\].*?factor ([\d.]+)/g)].map((match) => Number(match[1]))
  return { small: Math.max(...factors), large: factors.at(-1) ?? Number.NaN }
}

test('GC tuning keeps the young generation below half of its default size', async () => {
  expect(await youngMebibytes('tuned')).toBeLessThan((await youngMebibytes('left alone')) / 2)
})

test('GC tuning respects a semi-space size set by the operator', async () => {
  expect(await youngMebibytes('tuned', '--min-semi-space-size=32', '--max-semi-space-size=32')).toBeGreaterThan(20)
})

test('a small heap has a growth factor of 4, and a large heap has a lower factor', async () => {
  const { small, large } = await growth(4096)
  expect(small).toBe(4)
  expect(large).toBeLessThan(4)
})

test('with a low memory limit, V8 picks the growth factor of a small heap, and a nearly full heap gets at most 1.2', async () => {
  const { small, large } = await growth(400)
  expect(small).toBeLessThan(4)
  expect(large).toBeLessThanOrEqual(1.2)
})
