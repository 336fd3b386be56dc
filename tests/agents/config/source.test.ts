/** Files of every format give the keys that were written, or an error with a line. */
import { mkdir, symlink, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { readSource } from '../../../src/agents/config/source.ts'
import { scratchDir } from '../../support/scratch.ts'

async function keysOf(name: string, content: string | Buffer, prefix: string | null = '/app') {
  const path = join(await scratchDir(), name)
  await writeFile(path, content)
  return valuesOf(path, prefix ?? undefined)
}

function valuesOf(path: string, prefix: string | undefined) {
  const values = [...readSource(path, prefix, undefined).keys].filter(([, { value }]) => value !== undefined)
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
  '%s gives text as it was written, also when it was saved on Windows or with CR alone',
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
  ['.env.production', 'A=a#b\nB="$X \\"q\\""\nC=\'\\n\'', { '/app/A': 'a#b', '/app/B': '$X "q"', '/app/C': '\\n' }],
  ['a.properties', 'db.url=jdbc:x=1 \nmy\\ key=\\\\', { '/app/db.url': 'jdbc:x=1 ', '/app/my key': '\\' }],
] as const)('%s: %j', async ([name, text, expected]) => {
  expect(await keysOf(name, text)).toEqual(expected)
})

test.for([
  ['a.yaml', 'a: {x: 1}\nb: 2\na: {y: 1}', 'line 3: "a" is there twice; see line 1'],
  ['a.yaml', 'a/b: 1\na:\n  b: 2', 'line 3: "a/b" is there twice'],
  ['a.yaml', 'a: 1\na/b: 2', 'line 2: "a" is both a value and a directory'],
  ['a.yaml', 'a: 1\n---\nb: 2', 'line 2: a second document'],
  ['a.yaml', 'a: 1\nb: !vault x', 'line 2: the tag !vault'],
  ['a.yaml', 'a: 1\n"..": 2', 'line 2: ".." cannot be a key'],
  ['a.yaml', 'a: 1\nb: *none', 'line 2'],
  ['a.yaml', 'a: &a\n  b: *a', 'levels deep'],
  ['a.yaml', '- a', 'line 1: expected names with values'],
  [
    'a.yaml',
    `a0: &a0 [x, x]\n${Array.from({ length: 30 }, (_, at) => `a${at + 1}: &a${at + 1} [*a${at}, *a${at}]`).join('\n')}`,
    'more than 200000 keys',
  ],
  ['a.json', '{"a": 1,\n"a": 2}', 'line 2: "a" is there twice'],
  ['a.json', '{"a": 1,\n"b": null}', 'line 2: "b" is null'],
  ['a.json', '{"a": 1,\n"b": 2,\n}', 'line 3: this is not JSON'],
  ['a.json', '{"a": 1,\n"b": nope,\n"c": 1}', 'line 2: this is not JSON'],
  ['a.json', '{"a": "\\ud800"}', 'surrogate'],
  ['a.json', '{"muster":"export","version":1}\n{}', 'muster import reads it'],
  ['a.json', '[{"key":"a","flags":0,"value":"/w=="}]', 'not text in base64'],
  ['a.json', '[1]', 'item 1'],
  ['a.toml', 'a = 1\na = 2', 'line 2'],
  ['.env', 'A=1\nA=2', 'line 2: "A" is there twice'],
  ['.env', 'A=1\nnonsense', 'line 2: expected NAME=VALUE'],
  ['.env', 'A=1\nB="open\nC=3', 'line 2: the quote " is never closed'],
  ['.env', 'A="1"2', 'line 1: something follows'],
  ['a.properties', 'a=1\npath=c:\\users', 'line 2: \\u must be'],
  ['a.properties', Buffer.from('a=1\nb=\xe4', 'latin1'), 'line 2 is not UTF-8'],
  ['a.conf', 'a=1', 'give --format'],
] as const)('refusal %#, of %s', async ([name, text, reason]) => {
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
] as const)('the keys of %s go where they were, or below another prefix', async ([, text, elsewhere]) => {
  for (const prefix of [null, '/', '/old'])
    expect(await keysOf('a.json', text, prefix)).toEqual({ '/old/name': 'shop' })
  expect(await keysOf('a.json', text, '/app')).toEqual({ [elsewhere]: 'shop' })
})

test('the export of the console is read with its TTLs, and needs a prefix', async () => {
  const text = '{\n  "db/host": "db1",\n  "empty/": null,\n  "lease": {"value": "x", "ttl": 30}\n}\n'
  expect(await keysOf('a.json', text)).toEqual({ '/app/db/host': 'db1', '/app/lease': 'x for 30' })
  await expect(keysOf('a.json', text, null)).rejects.toThrow('give --prefix')
})

test('the files of a directory are keys, as in a volume of Kubernetes', async () => {
  const folder = await scratchDir()
  await mkdir(join(folder, '..data/tls'), { recursive: true })
  await writeFile(join(folder, '..data/tls/cert.pem'), 'a\r\nb\r\n')
  await symlink('..data/tls', join(folder, 'tls'))
  expect(valuesOf(folder, '/app')).toEqual({ '/app/tls/cert.pem': 'a\nb\n' })
  await writeFile(join(folder, 'logo.png'), Buffer.from([0x89, 0x50]))
  expect(() => valuesOf(folder, '/app')).toThrow('logo.png line 1 is not UTF-8')
})
