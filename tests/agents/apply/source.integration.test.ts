/** Tests that a file of any format is parsed into the expected keys, or fails with an error that gives the line. */
import { mkdir, symlink, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { expect, test, vi } from 'vitest'
import { readSource } from '../../../src/agents/apply/source.ts'
import { scratchDir } from '../../support/scratch.ts'

const many = (count: number, line: (at: number) => string): string =>
  Array.from({ length: count }, (_, at) => line(at)).join('')

async function keysOf(name: string, content: string | Buffer, prefix: string | null = '/app', options = {}) {
  const path = join(await scratchDir(), name)
  await writeFile(path, content)
  return valuesOf(path, prefix ?? undefined, options)
}

function valuesOf(path: string | string[], prefix: string | undefined, options = {}) {
  const values = [...readSource([path].flat(), { prefix, ...options }).keys].filter(
    ([, { value }]) => value !== undefined,
  )
  return Object.fromEntries(
    values.map(([key, { value, ttl }]) => [key, ttl === undefined ? value : `${value} for ${ttl}`]),
  )
}

const SAME = {
  '/app/zip': '01234',
  '/app/version': '1.10',
  '/app/on': 'no',
  '/app/db/host': 'bär',
  '/app/db/motd': 'a\nb\n',
  '/app/empty': '',
}
const FILES = {
  'a.yaml': 'zip: 01234\nversion: 1.10 # comment\non: no\nempty:\ndb:\n  host: bär\n  motd: |\n    a\n    b\n',
  'a.json':
    '{"zip": "01234", "version": 1.10,\n"on": "no", "empty": "", "db": {"host": "b\\u00e4r", "motd": "a\\nb\\n"}}\n',
  'a.toml': 'zip = "01234"\nversion = 1.10\non = "no"\nempty = ""\n[db]\nhost = "bär"\nmotd = """\na\nb\n"""\n',
  '.env':
    '# comment\nzip=01234\nexport version = 1.10 # comment\non=\'no\'\nempty=\ndb/host="bär"\ndb/motd="a\nb\\n"\n',
  'a.properties': '! comment\nzip 01234\nversion:1.\\\n  10\non = no\nempty\ndb/host=b\\u00e4r\ndb/motd=a\\nb\\n\n',
}

test.for(Object.entries(FILES))(
  '%s is parsed with its values verbatim, even with Windows encodings or CR-only line endings',
  async ([name, text]) => {
    const windows = `\ufeff${text.replaceAll('\n', '\r\n')}`
    for (const content of [text, windows, Buffer.from(windows, 'utf16le'), text.replaceAll('\n', '\r')])
      expect(await keysOf(name, content)).toEqual(SAME)
  },
)

test.for([
  ['a.yml', 'l: [x, {k: ~}]\nn: null', { '/app/l/0': 'x', '/app/l/1/k': '~', '/app/n': 'null' }],
  [
    'a.yaml',
    'a: &a {x: 1, y: 2}\nb:\n  <<: *a\n  y: 3',
    { '/app/a/x': '1', '/app/a/y': '2', '/app/b/x': '1', '/app/b/y': '3' },
  ],
  ['a.json', '[{"key":"app/a","flags":"0","value":"c2hvcA=="}]', { '/app/a': 'shop' }],
  ['a.yaml', '__proto__: !!str 1', { '/app/__proto__': '1' }],
  [
    'a.json',
    '{"n": 12345678901234567890, "l": [1e3, true]}',
    { '/app/n': '12345678901234567890', '/app/l/0': '1e3', '/app/l/1': 'true' },
  ],
  [
    'a.json',
    '{"n": 1, "cache": {"value": "x", "ttl": 60}}',
    { '/app/n': '1', '/app/cache/value': 'x', '/app/cache/ttl': '60' },
  ],
  [
    'a.toml',
    'n = 1_000\nd = 2026-01-01\n[[s]]\nx.y = 0x1F\n[[s]]\nz = {q = true}',
    { '/app/n': '1_000', '/app/d': '2026-01-01', '/app/s/0/x/y': '0x1F', '/app/s/1/z/q': 'true' },
  ],
  ['.env.production', "A: 1\nB=`it's\n\"so\"`\nC='\\n'", { '/app/A': '1', '/app/B': 'it\'s\n"so"', '/app/C': '\\n' }],
  [
    'a.yaml',
    'example.com/scrape: 1\n/api/v2: 2\n/api: 3\n"..": 4',
    { '/app/example.com/scrape': '1', '/app/~1api~1v2': '2', '/app/api': '3', '/app/..~': '4' },
  ],
  ['.env', 'A: =b', { '/app/A': '=b' }],
  ['a.properties', '\\\n#a=1\nb=2', { '/app/b': '2' }],
  ['a.yaml', '---\na: 1\n---\n', { '/app/a': '1' }],
  ['a.properties', 'db.url=jdbc:x=1 \nmy\\ key=\\\\', { '/app/db.url': 'jdbc:x=1 ', '/app/my key': '\\' }],
] as const)('parses %s with the content %j into the expected keys', async ([name, text, expected]) => {
  expect(await keysOf(name, text)).toEqual(expected)
})

test.for([
  ['a.yaml', 'a: {x: 1}\nb: 2\na: {y: 1}', 'line 3: "a" is there twice; see line 1'],
  ['a.yaml', 'a: 1\n---\nb: 2', 'it has 2 documents; pick with --documents'],
  ['a.yaml', 'a: 1\nb: !vault x', 'line 2: this tag has no meaning here; if it is text, put it in quotes: !vault'],
  ['a.yaml', 'a: 1\nb: *none', 'line 2'],
  ['a.yaml', 'a: &a\n  b: *a', 'levels deep'],
  ['a.yaml', 'a', 'line 1: expected names with values'],
  [
    'a.yaml',
    `a0: &a0 [x, x]\n${Array.from({ length: 30 }, (_, at) => `a${at + 1}: &a${at + 1} [*a${at}, *a${at}]`).join('\n')}`,
    ' keys; split the file',
  ],
  ['a.json', '{"a": 1,\n"a": 2}', 'line 2: "a" is there twice'],
  ['a.json', '{"a": 1,\n"b": 2,\n}', 'line 3: this is not JSON'],
  ['a.json', '{"a": 1,\n"b": nope,\n"c": 1}', 'line 2: this is not JSON'],
  ['a.json', '{"a": "\\ud800"}', 'surrogate'],
  ['a.json', '{"muster":"export","version":1}\n{}', 'muster import reads it'],
  ['a.json', '[{"key":"a","flags":0,"value":"/w=="}]', 'not text in base64'],
  ['a.json', '[1, {"key": "a", "value": "b"}]', 'item 1'],
  ['a.toml', 'a = 1\na = 2', 'line 2'],
  ['.env', 'A=1\nA=2', 'line 2: "A" is there twice'],
  ['.env', 'A=1\nnonsense', 'line 2: expected NAME=VALUE'],
  ['.env', 'A=1\nB="open\nC=3', 'line 2: the quote " is never closed'],
  ['.env', 'A="1"2', 'line 1: something follows'],
  ['a.properties', 'a=1\npath=c:\\users', 'line 2: \\u must be'],
  ['a.properties', Buffer.from('a=1\nb=\xe4', 'latin1'), 'line 2 is not UTF-8'],
  ['.env', many(100, (at) => `A${at}=\\'x'\n`), 'open a quote and do not close it'],
  ['a.properties', `a=1\n${'b'.repeat(4097)}=1`, 'line 2: a name has more than 4096 characters'],
  ['a.toml', `a = 1\nb = ${'1'.repeat(4097)}`, 'line 2: a name or number has more than 4096 characters'],
  ['a.json', `[{"key": "${'a/'.repeat(3000)}", "value": ""}]`, 'a name has more than 4096 characters'],
  ['a.conf', 'a=1', 'give --format'],
] as const)('rejects an invalid file with the reason (case %#, %s)', async ([name, text, reason]) => {
  await expect(keysOf(name, text)).rejects.toMatchObject({
    code: 'MUSTER_CONFIG_FILE',
    message: expect.stringContaining(reason),
  })
})

test.for([
  [
    'a v2 listing',
    '{"action":"get","node":{"key":"/old","dir":true,"nodes":[{"key":"/old/name","value":"shop","modifiedIndex":4}]}}',
    '/app/name',
  ],
  ['etcd-dump', '[{"key":"/old/name","value":"shop"}]', '/app/old/name'],
  [
    'consul kv export',
    '[{"key":"old/","flags":0,"value":""},{"key":"old/name","flags":0,"value":"c2hvcA=="}]',
    '/app/old/name',
  ],
] as const)(
  'keys from %s keep their original paths, or go under a different prefix if one is given',
  async ([, text, elsewhere]) => {
    for (const prefix of [null, '/', '/old'])
      expect(await keysOf('a.json', text, prefix)).toEqual({ '/old/name': 'shop' })
    expect(await keysOf('a.json', text, '/app')).toEqual({ [elsewhere]: 'shop' })
  },
)

test('a console export is read with its TTLs and requires a prefix', async () => {
  const text = '{\n  "db/host": "db1",\n  "empty/": null,\n  "lease": {"value": "x", "ttl": 30}\n}\n'
  expect(await keysOf('a.json', text)).toEqual({ '/app/db/host': 'db1', '/app/lease': 'x for 30' })
  await expect(keysOf('a.json', text, null)).rejects.toThrow('give --prefix')
})

test('the files of a directory become keys, as in a Kubernetes volume', async () => {
  const folder = await scratchDir()
  await mkdir(join(folder, '..data/tls'), { recursive: true })
  await writeFile(join(folder, '..data/tls/cert.pem'), '\ufeffa\r\nb\r')
  await symlink('..data/tls', join(folder, 'tls'))
  expect(valuesOf(folder, '/app')).toEqual({ '/app/tls/cert.pem': '\ufeffa\r\nb\r' })
  await writeFile(join(folder, 'logo.png'), Buffer.from([0x89, 0x50]))
  expect(() => valuesOf(folder, '/app')).toThrow('logo.png is not UTF-8')
  await writeFile(join(folder, 'logo.png'), '\ufeffsaved on Windows', 'utf16le')
  expect(() => valuesOf(folder, '/app')).toThrow('logo.png is not UTF-8')
})

test('a {value, ttl} object sets a TTL only if the file is known to be a console export', async () => {
  const text = JSON.stringify({ zone: 'a', www: { value: 'b', ttl: 300 } }, undefined, 2)
  const warn = vi.fn()
  expect(await keysOf('a.json', text, '/app', { warn })).toEqual({
    '/app/zone': 'a',
    '/app/www/value': 'b',
    '/app/www/ttl': '300',
  })
  expect(warn).toHaveBeenCalledWith(expect.stringContaining('--format console'))
  expect(await keysOf('a.json', text, '/app', { format: 'console' })).toMatchObject({ '/app/www': 'b for 300' })
  expect(await keysOf('a.json', text.replace('zone', 'db/host'))).toMatchObject({ '/app/www': 'b for 300' })
})

test('--documents selects or merges YAML documents, and a later file overrides an earlier one', async () => {
  const text = 'db: {host: a, port: 1}\nl: [1, 2]\n---\ndb: {host: b}\n---\nl: [3]\n'
  const pick = (documents) => keysOf('a.yaml', text, '/', { documents })
  expect(await pick([2])).toEqual({ '/db/host': 'b' })
  expect(await pick([1, 3])).toEqual({ '/db/host': 'a', '/db/port': '1', '/l/0': '3' })
  await expect(pick([4])).rejects.toThrow('there is no document 4: it has 3')
  const folder = await scratchDir()
  const paths = ['base.yaml', 'prod.json'].map((name) => join(folder, name))
  await Promise.all([writeFile(paths[0], text), writeFile(paths[1], '{"db": {"port": 2}}')])
  expect(valuesOf(paths, '/', { documents: 'all' })).toEqual({ '/db/host': 'b', '/db/port': '2', '/l/0': '3' })
})

test.for([
  ['A=a#b', 'a', 'a#b'],
  ['A="\\"q\\"\\t"', '\\"q\\"\\t', '"q"\t'],
])('the ambiguous .env line %s requires an explicit format, dotenv or shell', async ([text, dotenv, shell]) => {
  await expect(keysOf('.env', `\n${text}`)).rejects.toThrow('line 2: dotenv and a shell read this value differently')
  expect(await keysOf('.env', text, '/', { format: 'dotenv' })).toEqual({ '/A': dotenv })
  expect(await keysOf('.env', text, '/', { format: 'shell' })).toEqual({ '/A': shell })
})

test.for([
  ...['!', '*', '>', '|', '@', '"\\', '{', '!a!', '[a]'].map((sign) => ['a.yaml', `password: ${sign}Secret`]),
  ['a.json', '{"password": Secret}'],
  ['a.toml', 'password = Secret'],
  ['.env', 'password="Secret'],
])('with hidesValues, the error for %s containing %s gives the line but no part of the value', async ([name, text]) => {
  await expect(keysOf(name, text, '/app', { hidesValues: true })).rejects.toThrow(/: line 1: (?!.*(ecret|\bS\b))/)
})

test.for([
  ['a.yaml', 'a: "%"'],
  ['a.json', '{"a": "%"}'],
  ['a.toml', '# it\'s\na = "%"'],
  ['a.toml', "a = '''\n%'''"],
  ['.env', 'a="%"'],
  ['a.properties', 'a=%'],
])('parses a very long string in %s, written as %j', async ([name, text]) => {
  const long = 'é x'.repeat(100_000)
  expect(await keysOf(name, text.replace('%', long))).toEqual({ '/app/a': long })
})

test.for([
  ['a.yaml', 'a: [', '1,', 500_000],
  ['a.yaml', 'a: ', '[', 1000],
  ['a.json', '[', '[],', 1_500_000],
  ['a.toml', 'a = [', '1,', 700_000],
  ['.env', '', '\n', 1_500_000],
] as const)(
  'an oversized %s that begins with "%s" is rejected for its size before its syntax is checked',
  async ([name, head, unit, count]) => {
    await expect(keysOf(name, head + unit.repeat(count))).rejects.toThrow(/more than \d+/)
  },
)

test('size limits apply to the total of all files that are applied together', async () => {
  const path = join(await scratchDir(), 'a.env')
  await writeFile(path, `#${'x'.repeat(12_000_000)}`)
  expect(() => valuesOf([path, path, path], '/app')).toThrow('characters together; apply fewer at once')
  await writeFile(
    path,
    many(1000, (at) => `A${at}=\n`),
  )
  expect(() => valuesOf(Array(201).fill(path), '/app')).toThrow(' keys; split the file')
})
