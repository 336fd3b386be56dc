/** Tests the differential test harness itself: it finds and shrinks injected differences, and every intentional difference is documented. */
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import { ROOT } from '../support/child.ts'
import { type Shown, show } from './compare.ts'
import { EXPLANATIONS, Uses } from './explained.ts'
import { findDifference } from './find.ts'
import { inOneOrder } from './json-text.ts'
import { Pair, whyNoEtcd } from './pair.ts'
import { type Observation, runSequence } from './run.ts'
import { anySequence } from './sequences.ts'
import { type Ask, fill } from './steps.ts'

test('every intentional difference has exactly one row in COMPATIBILITY.md', () => {
  const rows = readFileSync(join(ROOT, 'COMPATIBILITY.md'), 'utf8')
    .split('\n')
    .filter((line) => line.startsWith('| '))
    .map((line) => line.slice(2, line.indexOf(' |', 2)))
  const missing = EXPLANATIONS.filter(({ entry }) => rows.filter((cell) => cell === entry).length !== 1)
  expect(missing.map(({ entry }) => entry)).toEqual([])
})

test('sorts listings by key without reformatting their JSON', () => {
  const listing =
    '{"node":{"dir":true,"nodes":[{"key":"/b","nodes":[{"key":"/b/]},"},{"key":"/b/\\""}]},{"key":"/a"}],"x":1}}'
  expect(inOneOrder(listing)).toBe(
    '{"node":{"dir":true,"nodes":[{"key":"/a"},{"key":"/b","nodes":[{"key":"/b/\\""},{"key":"/b/]},"}]}],"x":1}}',
  )
})

test('index placeholders are computed exactly, up to the 64-bit maximum', () => {
  const filling = { prefix: 'x', index: 7, sharedIndex: 0 }
  expect(fill('{p}?{C}&{C-7}&{C+18446744073709551608}', filling)).toBe('x?7&0&18446744073709551615')
})

test('the {L} placeholder never points before the history that both servers share', () => {
  expect(fill('{L}', { prefix: '', index: 5000, sharedIndex: 0 })).toBe('4100')
  expect(fill('{L}', { prefix: '', index: 5000, sharedIndex: 4800 })).toBe('4800')
  expect(fill('{L}', { prefix: '', index: 5, sharedIndex: 0 })).toBe('0')
})

test("tolerates chunked encoding when escaping U+FFFD makes muster's response longer", () => {
  const step = { kind: 'ask', method: 'GET', target: '/', headers: [], body: undefined, contentType: '', chunkBytes: 0 }
  const head = 'HTTP/1.1 412 Precondition Failed\n'
  const shown = {
    etcd: `${head}Content-Length: 2046\n\n{"cause":"[z != \xef\xbf\xbd]"}`,
    muster: `${head}Transfer-Encoding: chunked\n\n{"cause":"[z != \\ufffd]"}`,
  }
  const observation = { step } as unknown as Observation
  expect(new Uses().explain(observation, shown)?.entry).toBe('shows a true U+FFFD as it is')
  expect(new Uses().explain(observation, { ...shown, muster: shown.muster.replace('z', 'y') })).toBeUndefined()
})

test('tolerates one U+FFFD for a broken sequence of two bytes, and no other difference beside it', () => {
  const observation = {
    step: { kind: 'ask', target: '/', headers: [], body: 'value=%E2%82' },
  } as unknown as Observation
  const shown = { etcd: '{"value":"z\\ufffd\\ufffd"}', muster: '{"value":"z\\ufffd"}' }
  expect(new Uses().explain(observation, shown)?.entry).toContain('bytes that are not UTF-8')
  expect(new Uses().explain(observation, { ...shown, muster: shown.muster.replace('z', 'y') })).toBeUndefined()
})

const missing = whyNoEtcd()

describe.skipIf(missing !== undefined)(
  `detection of differing responses${missing === undefined ? '' : ` (skipped: ${missing})`}`,
  () => {
    let pair: Pair

    beforeAll(async () => {
      pair = await Pair.start()
    })

    afterAll(() => pair.end())

    test('always waits for the last event of a streaming watch', async () => {
      const plain = { headers: [], body: undefined, contentType: '', chunkBytes: 0 }
      const steps: Ask[] = [
        { ...plain, kind: 'watch', method: 'GET', target: '/v2/keys/{p}/a?wait=true&stream=true' },
        { ...plain, kind: 'ask', method: 'PUT', target: '/v2/keys/{p}/a?value=1' },
      ]
      // The event races the answer to its write, and seldom loses on both servers.
      for (let round = 0; round < 300; round += 1) {
        const [watch] = (await runSequence(pair, steps, 5_000)).observations
        const body = expect.stringContaining('"action":"set"')
        expect(watch).toMatchObject({ etcd: { body }, muster: { body } })
      }
    })

    const BREAKS: readonly (readonly [what: string, breaks: (text: string) => string, request: RegExp])[] = [
      [
        'in the index of an event',
        (text) => text.replace(/("action":"update".*"modifiedIndex":)(\d+)/, '$1$2$2'),
        /PUT/,
      ],
      ['in the name of a header', (text) => text.replace('\nAllow: ', '\nallow: '), /\nallow: /],
      ['in the cause of an error', (text) => text.replace('"errorCode":105', '"errorCode":106'), /PUT/],
      [
        'in what a stream gets',
        (text) => text.replace(/(\n\{"action":"(?:set|create|update)".*\n)(?=\n\(and)/, '$1$1'),
        /watch/,
      ],
    ]

    test.each(BREAKS)('finds a difference injected %s and shrinks the sequence', async (_, breaks, request) => {
      const broken = (some: Pair, observation: Observation): Shown => {
        const { etcd, muster } = show(some, observation)
        return { etcd, muster: breaks(muster) }
      }
      const found = await findDifference(pair, anySequence, { sequences: 1000, seed: 7 }, new Uses(), broken)
      const requests = found.difference?.split('\n\n').filter((block) => /^(watch |raw )?[A-Z]+ \//.test(block)) ?? []
      expect(found.difference).toMatch(request)
      expect(found.difference).toContain('TEST_SEED=7')
      expect(requests.length).toBeGreaterThan(0)
      expect(requests.length).toBeLessThanOrEqual(3)
    })
  },
)
