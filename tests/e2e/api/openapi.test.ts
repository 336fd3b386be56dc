/**
 * Tests that docs/openapi.yaml lists exactly the routes, methods, parameters and error codes that a member supports, and that the tables on
 * the API pages list them too. `api-pages.test.ts` checks real responses against the schemas.
 */
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { ERRORS, TRANSACTION_LIMITS } from '../../../src/api.ts'
import { type EmbeddedServer, startServer } from '../../../src/entry/server.ts'
import { KV_FILTERS } from '../../../src/http/consul/kv.ts'
import { LISTINGS } from '../../../src/http/consul/listings.ts'
import { emptyForm } from '../../../src/http/request/form.ts'
import { allRoutes } from '../../support/all-routes.ts'
import { ROOT } from '../../support/child.ts'
import { OPERATIONS, SCHEMAS } from '../../support/openapi.ts'

let server: EmbeddedServer
beforeAll(async () => {
  server = await startServer({ legacyEndpoints: true })
})
afterAll(() => server.stop())

const read = (path: string): string => readFileSync(join(ROOT, path), 'utf8')
const sorted = (names: Iterable<string>): readonly string[] => [...new Set(names)].sort()
const found = (text: string, pattern: RegExp): string[] => [...text.matchAll(pattern)].map(([, name = '']) => name)
const queryOf = (path: string) => sorted(OPERATIONS.flatMap((each) => (each.path === path ? each.query : [])))
/** As `allRoutes` spells a parameter. */
const filled = (path: string): string => path.replace(/\{\w+\}|\*/, 'x')

/** Routes that the document has under another path. */
const SPELLINGS: Readonly<Record<string, string>> = {
  '/v2/keys': '/v2/keys/x',
}
/** One handler serves these, so its `Allow` has the methods of all three. */
const MEMBERS = /^\/v2\/members/

test("the OpenAPI spec lists exactly the routes that a member serves, except the console's files", async () => {
  const served = [...(await allRoutes()), '/v2/members/leader']
  const api = served.filter((path) => !path.endsWith('/') && !path.startsWith('/muster/console'))
  expect(sorted(OPERATIONS.map(({ path }) => filled(path)))).toEqual(
    sorted(api.map((path) => SPELLINGS[path] ?? filled(path))),
  )
})

test("the OpenAPI spec lists the same methods for each route as the member's Allow header", async () => {
  // The first answers every method alike, and the next two all others with status 501.
  // Only a member from muster init has the last two.
  const withoutAllow = [
    '/metrics',
    '/v1/kv/{key}',
    '/v1/agent/service/register',
    '/muster/v1/folder',
    '/muster/v1/folder/generation',
  ]
  for (const path of sorted(OPERATIONS.map((each) => each.path)).filter((each) => !withoutAllow.includes(each))) {
    const answer = await fetch(server.url + filled(path), { method: 'PATCH' })
    await answer.text()
    const same = OPERATIONS.filter((each) => (MEMBERS.test(path) ? MEMBERS.test(each.path) : each.path === path))
    // HEAD is a GET without the body. Only for keys is it worth an operation of its own.
    const allowed = answer.headers.get('Allow')?.split(',') ?? []
    const meant = allowed.filter((method) => method !== 'HEAD' || path.startsWith('/v2/keys'))
    expect.soft(sorted(same.map(({ method }) => method)), path).toEqual(sorted(meant))
  }
})

test('the OpenAPI spec and the API page list exactly the /v2/keys parameters that a member parses', () => {
  const known = sorted(Object.keys(emptyForm()))
  expect(queryOf('/v2/keys/{key}')).toEqual(known)
  expect(sorted(found(read('docs/api-v2.md'), /^\| `(\w+)` \| (?:GET|PUT|POST|DELETE)\b/gm))).toEqual(known)
})

test('the OpenAPI spec declares only JSON request bodies, and none for key routes', () => {
  const types = OPERATIONS.flatMap(({ requestBody }) => Object.keys(requestBody?.content ?? {}))
  expect([...new Set(types)]).toEqual(['application/json'])
  expect(OPERATIONS.filter(({ path, requestBody }) => path.endsWith('/{key}') && requestBody)).toEqual([])
})

/** A member names the fields that it knows when it gets another. */
async function expected(target: string, body?: object): Promise<readonly string[]> {
  const answer = await fetch(server.url + target, body && { method: 'POST', body: JSON.stringify(body) })
  const { cause } = (await answer.json()) as { readonly cause: string }
  return sorted(/; expected (.*)$/.exec(cause)?.[1]?.split(', ') ?? [cause])
}

function notOnPage(names: readonly string[]): readonly string[] {
  const page = read('docs/api-muster.md')
  return names.filter((name) => !new RegExp(`[\`"?]${name}[\`"=]`).test(page))
}

test.each(['events', 'history'])(
  'the documented parameters of /muster/v1/%s match those that a member accepts',
  async (name) => {
    const known = await expected(`/muster/v1/${name}?odd=1`)
    expect(queryOf(`/muster/v1/${name}`)).toEqual(known)
    expect(notOnPage(known)).toEqual([])
  },
)

test.each([
  ['Transaction', 'txn', { odd: 1 }],
  ['Condition', 'txn', { conditions: [{ odd: 1 }], changes: [] }],
  ['SetChange', 'txn', { changes: [{ action: 'set', odd: 1 }] }],
  ['DeleteChange', 'txn', { changes: [{ action: 'delete', odd: 1 }] }],
  ['Revert', 'revert', { odd: 1 }],
])('the %s schema lists exactly the fields that a member accepts', async (schema, name, body) => {
  const known = await expected(`/muster/v1/${name}`, body)
  expect(sorted(Object.keys(SCHEMAS[schema]?.properties ?? {}))).toEqual(known)
  expect(notOnPage(known)).toEqual([])
})

test('the API page documents every parameter of the routes under /muster/v1', () => {
  const names = OPERATIONS.flatMap(({ path, query }) => (path.startsWith('/muster/v1/') ? query : []))
  expect(names).toContain('digest')
  expect(notOnPage(names)).toEqual([])
})

test('the documented parameters of the Consul routes match those in the source code', () => {
  const [list = ''] = found(read('src/http/consul/query.ts'), /^const COMMON_PARAMS = \[(.*)\]/gm)
  for (const [route, listingOf] of Object.entries(LISTINGS)) {
    const { path = route } = OPERATIONS.find((each) => filled(each.path) === filled(`/v1${route}`)) ?? {}
    expect(queryOf(path), route).toEqual(sorted([...found(list, /'(\w+)'/g), ...listingOf('any').filters]))
  }
  expect(queryOf('/v1/kv/{key}')).toEqual(sorted([...found(list, /'(\w+)'/g), ...KV_FILTERS]))
})

test('the OpenAPI spec lists every error code, and the API page adds its status and message', () => {
  expect(SCHEMAS['KeyError']?.properties?.['errorCode']?.enum).toEqual(Object.keys(ERRORS).map(Number))
  const [, section = ''] = read('docs/api-v2.md').split('\n## Error codes\n')
  expect(found(section, /^\| (\d+ \| \d+ \| [^|]+) \| \S/gm)).toEqual(
    Object.entries(ERRORS).map(([code, { status, message }]) => `${code} | ${status} | ${message}`),
  )
})

test('the OpenAPI spec and the limits page state the actual transaction limits', () => {
  const { changesMax, conditionsMax, unchangedMax, directoriesMax, noteCharsMax } = TRANSACTION_LIMITS
  expect(SCHEMAS['Transaction']?.properties).toMatchObject({
    changes: { maxItems: changesMax },
    conditions: { maxItems: conditionsMax },
    note: { maxLength: noteCharsMax },
  })
  const [row = ''] = found(read('docs/limits.md'), /^\| A \[transaction\][^|]+\|([^|]+)\|/gm)
  expect(found(row, /(\d+(?:,\d{3})*)/g)).toEqual(
    [changesMax, directoriesMax, conditionsMax, unchangedMax, noteCharsMax].map((each) => each.toLocaleString('en')),
  )
})
