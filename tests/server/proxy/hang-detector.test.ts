/** Tests when a proxy switches away from the member that it uses. */
import { expect, test } from 'vitest'
import { HangDetector } from '../../../src/server/proxy/hang-detector.ts'

/** One round in which `a` is in use. @param answers of each member to its probes, in order. */
async function round(answers: Readonly<Record<string, (boolean | Promise<boolean>)[]>>) {
  const probed: string[] = []
  const left: string[] = []
  const hangDetector = new HangDetector({
    intervalMs: 1,
    urlsInUse: () => new Set(['a']),
    allUrls: () => Object.keys(answers),
    isHealthy: async (url) => {
      probed.push(url)
      return answers[url]?.shift() ?? false
    },
    failOver: (url, healthyUrl) => left.push(`${url} for ${healthyUrl}`),
  })
  await hangDetector.probeRound()
  return { probed: probed.join(''), left }
}

test('probes a healthy member once, and does not probe when there is only one member', async () => {
  expect(await round({ a: [true], b: [true] })).toEqual({ probed: 'a', left: [] })
  expect(await round({ a: [false] })).toEqual({ probed: '', left: [] })
})

test('switches to a responding member when the current one fails both before and after that response', async () => {
  const never = new Promise<boolean>(() => {})
  expect(await round({ a: [false, false], b: [never], c: [true] })).toEqual({ probed: 'abca', left: ['a for c'] })
})

test('does not switch members after a brief failure, such as an election', async () => {
  expect(await round({ a: [false, true], b: [true], c: [true] })).toEqual({ probed: 'abca', left: [] })
})

test('does not switch members when all of them fail the probe', async () => {
  expect(await round({ a: [false], b: [false], c: [false] })).toEqual({ probed: 'abc', left: [] })
})
