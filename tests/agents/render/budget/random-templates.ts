/** Generates random templates: well-formed ones that feed their results back into loops, and corrupted variants of them. */
import * as fc from 'fast-check'
import { collection, scalar } from '../../../../src/document/node.ts'
import { encodeShape, shapeKey } from '../../../../src/document/shape.ts'
import { deepJson, type Keys, keysOf } from './rig.ts'

export const KEYS: Keys = {
  ...keysOf(50, (at) => [`/list/k${at}`, `10.0.0.${at}:80`]),
  '/text': 'a,"b" <ü>\n\u{1f600}\x01/',
  '/json': '{"a":[1,2.50,{"b":null}],"b":"x","c":{"a":1e400,"b":-12345678901234567891}}',
  '/deep': deepJson(299),
  '/deeper': deepJson(20_000),
  '/doc/l/0': '1.10',
  '/doc/a': 'no',
  [shapeKey('/doc')]: encodeShape(collection('', 'map', [collection('l', 'list', [scalar('0', 'number', '')])])),
}

const TEXTS = [
  '',
  'a',
  ',',
  '/',
  'ü\u{1f600}',
  '"\\\x01<',
  'QUJD',
  '12',
  '[[',
  '{"a":1}',
  'Jan 2 MST .000',
  '*[a-',
  '..',
]
const PATHS = ['/', '/list', '/list/*', '/*/k?', '/text', '/json', '/deep', '/doc', '/doc/l', '/none']
const NUMBERS = ['0', '1', '2', '-1', '40', '1000', '99999', '9223372036854775807', "'x'"]

const one = (...choices: string[]): fc.Arbitrary<string> => fc.constantFrom(...choices)
const literal = (texts: readonly string[]): fc.Arbitrary<string> => one(...texts.map((text) => JSON.stringify(text)))
/** A template literal whose gaps are arbitraries. */
const made = (parts: TemplateStringsArray, ...gaps: fc.Arbitrary<string>[]): fc.Arbitrary<string> =>
  fc.tuple(...gaps).map((filled) => String.raw({ raw: parts }, ...filled))

const form = made`%${one('', '', '-', '+', '#', ' ', '0', '# ')}${one('', '', '7', '1000000')}${one('', '', '.', '.3', '.999999')}`

const { body } = fc.letrec<Record<'text' | 'whole' | 'list' | 'map' | 'any' | 'statement' | 'body', string>>((tie) => {
  const [text, whole, list, map, any, body] = [
    tie('text'),
    tie('whole'),
    tie('list'),
    tie('map'),
    tie('any'),
    tie('body'),
  ]
  const path = fc.oneof({ arbitrary: literal(PATHS), weight: 4 }, text)
  const value = { maxDepth: 4, depthIdentifier: 'value' }
  return {
    text: fc.oneof(
      value,
      { arbitrary: fc.oneof(one('$s', '$s', '$t', '(getv "/text")'), literal(TEXTS)), weight: 5 },
      made`(${one('print', 'println', 'html', 'js', 'urlquery')} ${text} ${any})`,
      made`(printf "%s${form}${one('v', 'v', 's', 'q', 'x', 'T')}" ${text} ${any})`,
      made`(printf "%*.*${one(...'dbocqUefgt')}" ${whole} ${whole} ${fc.oneof(whole, one('1.5', '1e308'), any)})`,
      made`(${one('base', 'dir', 'toUpper', 'toLower', 'base64Encode', 'base64Decode', 'getenv', 'datetime.Format')} ${text})`,
      made`(${one('toJSON', 'toYAML')} ${any})`,
      made`(replace ${text} ${text} ${text} ${whole})`,
      made`(${one('trimSuffix', 'getv', 'printf')} ${text} ${text})`,
      made`(join (split ${text} ${text}) ${text})`,
      made`(slice ${text} ${whole})`,
    ),
    whole: fc.oneof(
      value,
      { arbitrary: one(...NUMBERS), weight: 4 },
      made`(len ${fc.oneof(text, list, map)})`,
      made`(${one('add', 'sub', 'mul', 'div', 'mod')} ${whole} ${whole})`,
      made`(atoi ${text})`,
    ),
    list: fc.oneof(
      value,
      { arbitrary: one('$l', '(seq 1 40)', '(seq 1 3000)', '(jsonArray (getv "/deep"))'), weight: 4 },
      made`(seq ${whole} ${whole})`,
      made`(${one('gets', 'getvs', 'ls', 'lsdir', 'lookupIP')} ${path})`,
      made`(${one('reverse', 'sortByLength')} (split ${text} ${text}))`,
      made`(sortKVByLength (gets ${path}))`,
      made`(slice ${list} ${whole})`,
      made`(jsonArray ${fc.oneof(made`(toJSON ${list})`, text, one('(getv "/deeper")'))})`,
    ),
    map: fc.oneof(
      value,
      { arbitrary: one('$m', '$m', '(json (getv "/json"))'), weight: 3 },
      made`(map ${text} ${any} "b" ${map})`,
      made`(${one('tree', 'document')} ${path})`,
      made`(json (toJSON ${map}))`,
    ),
    any: fc.oneof(
      value,
      one('$s', '$l', '$m', '$m', '.', '$m.b', '2.5', 'datetime', '(get "/text")'),
      text,
      whole,
      list,
      map,
      made`(${one('and', 'or', 'default', 'eq', 'lt', 'index', 'contains')} ${any} ${any})`,
      made`(${any} | ${one('not', 'print', 'default 1')})`,
      made`($v := ${any})`,
    ),
    statement: fc.oneof(
      { maxDepth: 3 },
      {
        arbitrary: fc.oneof(made`{{${one('$s', '$t')} = ${text}}}`, made`{{$m = ${map}}}`, made`{{$l = ${list}}}`),
        weight: 4,
      },
      made`{{${any}}} {{- /* a */ -}} b`,
      {
        arbitrary: made`{{range ${one('', '$v := ', '$i, $v := ')}${fc.oneof(list, map)}}}${body}${one('', '', '{{break}}')}{{end}}`,
        weight: 3,
      },
      made`{{${one('if', 'with')} ${any}}}${body}{{else}}${body}{{end}}`,
      made`{{template "again" ${any}}}`,
    ),
    body: fc.array(tie('statement'), { minLength: 1, maxLength: 3 }).map((all) => all.join('')),
  }
})

const VARIABLES = '{{$s := "ab"}}{{$t := "/"}}{{$l := seq 1 40}}{{$m := map "b" 1}}'
export const wellFormed = made`{{define "again"}}${one(VARIABLES)}${body}{{end}}{{with 1}}${one(VARIABLES)}${body}{{end}}`

const PIECES = [
  ...'()"\'`\\|.$%-_, \n0x\u{1f600}',
  '{{',
  '}}',
  '{{- ',
  '/*',
  ':=',
  '$v',
  '.a',
  '\\x41',
  '{{else}}',
  '{{end}}',
  '{{if 1}}',
  '{{.}}',
  '{{$v := 1}}',
  '|print',
]
const damage = fc.record({
  at: fc.nat(),
  removed: fc.nat(6),
  piece: one(...PIECES),
  times: fc.constantFrom(0, 1, 1, 1, 1, 1, 2, 3, 300, 30_000),
})

export const damaged = fc.tuple(wellFormed, fc.array(damage, { minLength: 1, maxLength: 3 })).map(([source, all]) =>
  all.reduce((text, { at, removed, piece, times }) => {
    const from = at % (text.length + 1)
    return text.slice(0, from) + piece.repeat(times) + text.slice(from + removed)
  }, source),
)
