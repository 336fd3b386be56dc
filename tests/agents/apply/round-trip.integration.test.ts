/** Tests that an applied document is read back unchanged. Independent libraries write the input files and parse the exports. */
import { parse as parseEnv } from 'dotenv'
import * as fc from 'fast-check'
import * as toml from 'smol-toml'
import { expect, test, vi } from 'vitest'
import * as yaml from 'yaml'
import { apply, compare } from '../../../src/agents/apply/apply.ts'
import { ApiError } from '../../../src/client/errors.ts'
import { readDocument } from '../../../src/client/keys/document.ts'
import { newestChange } from '../../../src/client/keys/newest-change.ts'
import { sets, startChanges } from '../../support/changes-rig.ts'
import { exported, put, wanted } from '../../support/documents.ts'
import { cases } from '../../support/search.ts'

const NAMES = [
  'a',
  'b',
  'a/b',
  '/a',
  '/a/b',
  'a/0',
  'a/_h',
  '',
  '/',
  '..',
  '_h',
  '_muster_shape',
  '0',
  '10',
  'on',
  'a~1b',
  '~',
  'ttl',
  'a b',
  '%2F',
]
const TEXTS = [
  '',
  '1',
  '1.10',
  '01234',
  'no',
  'null',
  'true',
  '<<',
  ' a ',
  'a\r\nb',
  'a\n  b\n\n',
  '\t',
  '#',
  '\u2028',
  '"',
  '\\',
  '2026-01-01',
]
const anyText = fc.string({ unit: 'grapheme', maxLength: 4 })
const name = fc.oneof({ weight: 5, arbitrary: fc.constantFrom(...NAMES) }, anyText)
const text = fc.oneof(fc.constantFrom(...TEXTS), anyText)
const mapOf = (names, values, minKeys = 0) =>
  fc.dictionary(names, values, { minKeys, maxKeys: 5, noNullPrototype: true })

function documents(...more) {
  const scalar = fc.oneof(
    text,
    fc.integer(),
    fc.integer().map((n) => n / 8),
    fc.boolean(),
    ...more,
  )
  const nest = (inner) =>
    fc.oneof(
      scalar,
      fc.array(scalar, { maxLength: 12, size: 'max' }),
      fc.array(inner, { maxLength: 3 }),
      mapOf(name, inner),
    )
  return mapOf(name, nest(nest(scalar)), 1)
}

const lines = (write) => (values) => Object.entries(values).map(write).join('\n')
const inHex = (words) => words.replace(/[\s\S]/g, (char) => `\\u${char.charCodeAt(0).toString(16).padStart(4, '0')}`)
const FORMATS = {
  json: [documents(fc.constant(null)), JSON.stringify, JSON.parse],
  yaml: [documents(fc.constant(null)), yaml.stringify, yaml.parse],
  toml: [documents(), toml.stringify, toml.parse],
  env: [
    mapOf(
      fc.stringMatching(/^[A-C_]{1,3}$/),
      text.filter((one) => !/['\r\\]/.test(one)),
      1,
    ),
    lines(([key, value]) => `${key}='${value}'`),
    parseEnv,
  ],
  properties: [mapOf(name, text, 1), lines((pair) => pair.map(inHex).join('='))],
}

test.for(Object.keys(FORMATS))(
  'any %s document round-trips, regardless of the previous contents of the prefix',
  async (format) => {
    const { client } = await startChanges()
    const [arbitrary, write, read] = FORMATS[format]
    const property = fc.property(arbitrary, arbitrary, async (before, value) => {
      await client.delete('/app', { recursive: true }).catch(() => {})
      await put(client, wanted(write(before), format))
      const first = await exported(client, format)
      const file = write(value)
      const index = await put(client, wanted(file, format), true)
      // As text, so that the order counts.
      const expected = JSON.stringify(read?.(file) ?? value)
      expect(JSON.stringify((await client.document('/app')).value)).toBe(expected)
      if (read !== undefined) expect(JSON.stringify(read(await exported(client, format)))).toBe(expected)
      for (const other of new Set([format, 'yaml', 'json', 'toml']))
        expect(
          (await compare(client, wanted(await exported(client, other), other), other === format)).plan.differences,
        ).toEqual([])
      if (index !== undefined) await client.revert(index)
      expect(await exported(client, format)).toBe(first)
      // Without pruning it is refused, or a second run has nothing to do.
      const refusal = await put(client, wanted(file, format)).then(() => undefined, String)
      if (refusal !== undefined) expect(refusal).toContain('--prune replaces it')
      else expect((await compare(client, wanted(file, format), false)).plan.differences).toEqual([])
    })
    await fc.assert(property, { numRuns: cases(60) })
  },
)

test('each value keeps its original notation, and is converted only when exported in another format', async () => {
  const { client } = await startChanges()
  const file =
    'on: no\n404: "no"\n200: 0x1F\nv: 1.10\nzip: 01234\nbig: 12345678901234567890\nnone: ~\nblank:\nflag: True\nfar: .inf\n'
  await put(client, file)
  expect(await exported(client)).toBe(file)
  const { json, value } = await client.document('/app')
  expect(json).toBe(
    '{"on":"no","404":"no","200":31,"v":1.10,"zip":"01234","big":12345678901234567890,"none":null,"blank":null,"flag":true,"far":".inf"}',
  )
  expect(value).toMatchObject({ big: 12345678901234567890n, far: Number.POSITIVE_INFINITY })
  expect((await compare(client, wanted(json, 'json'), true)).plan.differences).toEqual([])
  const other = 'n = 1_000\nt = {a = 1}\nd = 2026-01-01T10:00:00+01:00\n\n[[s]]\nx = []\n'
  await put(client, wanted(other, 'toml'), true)
  expect(await exported(client, 'toml')).toBe(other)
})

const jsonAt = async (client, path = '/app') => (await client.document(path)).json

test.for([
  ['l: [{name: a, admin: true, _t: 1}, {name: b}]\nz: 1', 'l: [{name: b}]', '{"l":[{"name":"b"}],"z":1}'],
  ['l: [1, {}, [2]]', 'l: []', '{"l":[]}'],
  ['l: [1, {a: 2}]', 'l: [{a: 2}, 1]', '{"l":[{"a":2},1]}'],
  ['l: [1, 2]', 'l: {a: 1}', '{"l":{"a":1}}'],
  ['l: [1, 2]', 'l:', '{"l":null}'],
  ['[1, 2]', '[3]', '[3]'],
  ['l: [a, b]', 'l/1: c', '{"l":["a","c"]}'],
  ['c: 1\nb: [2]\na: 3', 'a: 4\nc: "1"\nd: 5', '{"a":4,"b":[2],"c":"1","d":5}'],
])('without pruning, applying %j and then %j results in %s', async ([first, second, json]) => {
  const { client } = await startChanges()
  await put(client, first)
  await put(client, second)
  expect(await jsonAt(client)).toBe(json)
  expect((await compare(client, wanted(second), false)).plan.differences).toEqual([])
})

test('pruning also removes empty directories, hidden document keys and nested documents', async () => {
  const { client, stored } = await startChanges()
  await put(client, 'a: 1\ne: {}\n_h: {_i: 1}')
  await put(client, wanted('_x: 1', 'yaml', '/app/inner'))
  await client.mkdir('/app/by/hand')
  await put(client, 'a: 1', true)
  expect(Object.keys(stored()).sort()).toEqual(['/app', '/app/_muster_shape', '/app/a'])
})

test('changes by a v2 client appear in the document, and a corrupt shape key does not hide any key', async () => {
  const { client } = await startChanges()
  await put(client, 'port: 1\npool: 2\nl: [a, b]\ngone: 1')
  await client.txn({
    changes: sets({ '/app/port': '8', '/app/pool': 'ten', '/app/l/10': 'd', '/app/l/2': 'c', '/app/new': '1' }),
  })
  await Promise.all([
    client.delete('/app/gone'),
    client.delete('/app/l/0'),
    client.set('/app/leader', 'x', { ttl: 60 }),
  ])
  expect(await jsonAt(client)).toBe('{"port":8,"pool":"ten","l":["b","c","d"],"new":"1"}')
  expect(await jsonAt(client.namespace('/app/l'), '/')).toBe('["b","c","d"]')
  await client.set('/app/_muster_shape', '{"format":1,"top":["","map",[["../x","text"]]]}')
  expect((await client.document('/app')).value).toMatchObject({ port: '8', l: { 1: 'b' } })
  await expect(client.document('/none')).rejects.toMatchObject({ code: 100 })
})

test('a nested document and its enclosing document stay consistent', async () => {
  const { client } = await startChanges()
  await put(client, 'db: {port: 1}')
  await put(client, wanted('hosts: [a]', 'yaml', '/app/db'))
  expect(await jsonAt(client, '/')).toBe('{"app":{"db":{"port":1,"hosts":["a"]}}}')
  await put(client, 'db: {port: "1"}')
  expect(await jsonAt(client, '/app/db')).toBe('{"port":"1","hosts":["a"]}')
})

test('a document read never sees part of a transaction that commits between its requests', async () => {
  const { client } = await startChanges()
  await put(client, 'a: 1\n_b: 1')
  const get = async (path, options) => {
    if (path === '/app/_b') await put(client, 'a: 2\n_b: 2')
    return client.get(path, options)
  }
  expect((await readDocument({ get }, '/app')).value).toEqual({ a: 2, _b: 2 })
})

test('a user who may write the keys but not the shape key applies the keys and gets a warning', async () => {
  const { client, stored } = await startChanges()
  const txn = async (body) => {
    if (body.changes.some(({ key }) => key.endsWith('shape'))) throw new ApiError(401, 110, 'no right', '', 0)
    return client.txn(body)
  }
  const warn = vi.fn()
  await apply({ txn }, await compare(client, wanted('a: 1'), false), '', warn)
  expect(stored()).toEqual({ '/app': null, '/app/a': '1' })
  expect(warn).toHaveBeenCalledWith(expect.stringContaining('types of /app are not'))
})

test('an earlier change can be reverted after a later one has changed the shape', async () => {
  const { client } = await startChanges()
  await put(client, 'a: 1\nl: [true]')
  const index = await put(client, 'a: 1\nb: 2', true)
  await put(client, 'c: [3]')
  await client.revert(index)
  expect((await client.document('/app')).value).toEqual({ a: 1, l: [true], c: [3] })
})

test('the history includes the hidden keys of a document, but no other hidden keys', async () => {
  const { client } = await startChanges()
  await put(client, 'a: 1\n_OPTS: x')
  await client.set('/app/_OPTS', 'y')
  await client.set('/app/_other', 'z')
  await put(client, wanted('_a: 1', 'yaml', '/_elsewhere'))
  await put(client, 'a: 1', true)
  await put(client, 'a: "1"')
  const keys = (await client.history('/')).events.map(({ node }) => node.key)
  expect(keys).toEqual(['/app/_muster_shape', '/app/_OPTS', '/app/_OPTS', '/app/_OPTS', '/app/a'])
})

test('newestChange() ignores TTL keys, bare directories and writes that change nothing', async () => {
  const { client } = await startChanges()
  await put(client, 'a: 1')
  await put(client, '_b: 2')
  await client.mkdir('/app/members')
  await client.set('/app/leader', 'x', { ttl: 60 })
  await client.delete('/app/leader')
  await client.mkdir('/app/session', { ttl: 60 })
  await client.set('/app/session/x', 'up')
  await client.set('/app/a', '1')
  expect((await newestChange(client, '/app')).node.key).toBe('/app/_b')
})

test.for(['env', 'properties'])(
  'an export as %s fails with an error that names the unsupported map or list',
  async (format) => {
    const { client } = await startChanges()
    await put(client, 'a: 1\nhosts: [x]')
    await expect(exported(client, format)).rejects.toThrow(`"hosts" in /app is a list, and ${format} has only values`)
  },
)
