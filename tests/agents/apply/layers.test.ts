/** Tests that layered files and profiles never override each other silently. */
import { expect, test, vi } from 'vitest'
import { mergeDocuments } from '../../../src/agents/apply/layers.ts'
import { readText } from '../../../src/agents/apply/source.ts'
import { valueOfDocument } from '../../../src/document/json.ts'

test.for([
  ['db: {host: a}', 'DB_HOST: b', { db: { host: 'b' }, DB_HOST: 'b' }, 'also overrides "db/host"'],
  ['db: {port: 1}', 'db.port: "2"', { db: { port: 2 }, 'db.port': '2' }, 'also overrides'],
  ['db: {host: a}', 'db/host: b', { db: { host: 'b' }, 'db/host': 'b' }, 'also overrides'],
  ['db_host: a', 'db: {host: b}', { db: { host: 'b' }, db_host: 'b' }, 'also overrides'],
  ['db.host: a', 'DB_HOST: b', { 'db.host': 'b', DB_HOST: 'b' }, 'also overrides'],
  ['port: 1', 'PORT: 2', { port: 2, PORT: 2 }, 'also overrides'],
  ['l: [a, b]', 'l[1]: c', { l: ['a', 'c'], 'l[1]': 'c' }, 'also overrides'],
  ['a.b: 1', 'a-b: 2', { 'a.b': 1, 'a-b': 2 }, 'both give the variable A_B'],
  ['db: {host: a}', 'db: {host: b}\nDB_HOST: c', { db: { host: 'b' }, DB_HOST: 'c' }, /^$/],
])('merges %j with the overlay %j and warns about ambiguous overrides', ([base, over, expected, message]) => {
  const warn = vi.fn()
  expect(valueOfDocument(mergeDocuments([readText(base, {}), readText(over, {})], warn))).toEqual(expected)
  expect(warn.mock.calls.join()).toMatch(message)
})

const properties = (text, options = {}) => valueOfDocument(readText(text, { format: 'properties', ...options }))

test.for(['#---', '!--- ', '#---\n# development'])(
  'a properties file with profiles separated by %j requires --documents',
  (separator) => {
    const text = `a=1\n${separator}\nspring.config.activate.on-profile=dev\ndebug=true\n`
    expect(() => properties(text)).toThrow('it has 2 documents; pick with --documents')
    expect(properties(text, { documents: [1] })).toEqual({ a: '1' })
    expect(properties(`${text}#---\na=2`, { documents: [1, 3] })).toEqual({ a: '2' })
  },
)

test('separator comments in a properties file without profiles do not require --documents', () => {
  const warn = vi.fn()
  expect(properties('a=1\n#---\n# title\n#---\nb=\\\n#---\n#----\nc=3', { warn })).toEqual({
    a: '1',
    b: '#---',
    c: '3',
  })
  expect(warn).toHaveBeenCalledWith(expect.stringContaining('all 2 documents'))
})
