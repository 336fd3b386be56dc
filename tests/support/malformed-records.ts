/** Malformed keys under `/services`, as a buggy program might write them. Contains no assertions. */
import * as fc from 'fast-check'
import { SEED } from './search.ts'

const NAMES = [
  'a b',
  'a?b',
  'a#b',
  '%zz',
  'a;b',
  'a"\\',
  'a\nb',
  '\u0000',
  '\u001b[2J',
  '\u2028',
  '😀',
  '-',
  '*',
  '`',
  'constructor',
  'x'.repeat(300),
]
const TEXTS = [
  ...NAMES,
  '',
  '\ud800',
  '__proto__',
  `${'x'.repeat(255)}😀`,
  '+275760-09-13T00:00:00Z',
  'é'.repeat(15_000),
]
const HOSTS = [...TEXTS, '[1]:', ':::', 'a:b', 'a@b', '{a}', 'fe80::1%lo']
const NUMBERS = [1e20, 1e308, 2 ** 63, 2 ** 31, 65_536, -1, 0, 0.5, '7', null, [], {}]

/** `[path, value]`, in the service `web` and in others. Those that are instances are at this port of loopback. */
export async function oddKeys(port: number, count: number): Promise<(readonly [string, string])[]> {
  console.log(`odd records: TEST_SEED=${SEED}`)
  const number = fc.constantFrom(...NUMBERS)
  const text = fc.oneof(fc.constantFrom(...TEXTS), number)
  const fields = {
    ...{ weight: number, priority: number, ttl: number, id: text, name: text, proto: text, status: text },
    ...{ since: text, text, agent: text, reason: text, check: text, tags: fc.oneof(fc.array(text), text) },
    node: text,
    taggedAddresses: fc.oneof(
      fc.dictionary(fc.constantFrom(...TEXTS), fc.oneof(fc.record({ address: text, port: number }), text)),
      text,
    ),
    attrs: fc.oneof(fc.dictionary(fc.constantFrom(...TEXTS), text), text),
  }
  const record = (more) => JSON.stringify({ host: '127.0.0.1', port, ...more })
  const values = [
    ...(await fc.sample(fc.record(fields, { requiredKeys: [] }), { seed: SEED, numRuns: count })).map(record),
    ...HOSTS.flatMap((host) =>
      /^[\w-]{1,255}$/.test(host) ? [] : [record({ host }), `${host}:${port}`.toWellFormed()],
    ),
    ...NUMBERS.flatMap((each) => [record({ port: each }), record({ weight: each })]),
    ...['null', '[]', '{', '['.repeat(60_000), record({ text: 'x'.repeat(65_000) })],
  ]
  // The last one fits a key, and the directory of its records does not.
  const services = [...NAMES, 'x'.repeat(4083)]
  return [
    ...values.map((value, at) => [`/services/web/${at}${NAMES[at % NAMES.length]}`, value] as const),
    ...services.map((name) => [`/services/${name}/1`, record({ weight: 1e20 })] as const),
  ]
}
