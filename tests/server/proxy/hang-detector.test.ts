/** When a proxy leaves a member. */
import { expect, test } from 'vitest'
import { HangDetector } from '../../../src/server/proxy/hang-detector.ts'

/** One round in which `a` is in use. @param answers of each member to its probes, in order. */
async function round(answers: Readonly<Record<string, (boolean | Promise<boolean>)[]>>) {
  const probed: string[] = []
  const left: string[] = []
  const hangDetector = new HangDetector({
    intervalMs: 1,
    inUse: () => new Set(['a']),
    all: () => Object.keys(answers),
    isHealthy: async (url) => {
      probed.push(url)
      return answers[url]?.shift() ?? false
    },
    failOver: (url, healthyUrl) => left.push(`${url} for ${healthyUrl}`),
  })
  await hangDetector.probeRound()
  return { probed: probed.join(''), left }
}

test('a healthy member costs one probe, and the only member none', async () => {
  expect(await round({ a: [true], b: [true] })).toEqual({ probed: 'a', left: [] })
  expect(await round({ a: [false] })).toEqual({ probed: '', left: [] })
})

test('one that fails before and after another has answered is left for that one, whoever else hangs', async () => {
  const never = new Promise<boolean>(() => {})
  expect(await round({ a: [false, false], b: [never], c: [true] })).toEqual({ probed: 'abca', left: ['a for c'] })
})

test('an election moves nobody', async () => {
  expect(await round({ a: [false, true], b: [true], c: [true] })).toEqual({ probed: 'abca', left: [] })
})

test('without a majority no member is better', async () => {
  expect(await round({ a: [false], b: [false], c: [false] })).toEqual({ probed: 'abc', left: [] })
})
