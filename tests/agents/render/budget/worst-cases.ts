/** Templates that make one part of a render as expensive as possible, each with its expected outcome. */
import { deepJson, type Keys, keysOf } from './rig.ts'

export interface WorstCase {
  readonly source: string
  readonly keys?: () => Keys
  readonly ends: RegExp
  /** It keeps nothing, so a part of the steps shows what all would take. */
  readonly isSteady?: true
}

const STEPS = /more than \d+ steps/
const ROOM = /more than \d+ bytes|longer than \d+ characters/
const EITHER = new RegExp(`${STEPS.source}|${ROOM.source}`)
const DEEP = /nest deeper/
const RENDERED = /^rendered$/

const forEver = (body: string): string => `{{$n := seq 1 100000}}{{range $n}}{{range $n}}${body}{{end}}{{end}}`
/** `$s` is the text, doubled so often. */
const long = (text: string, doublings: number): string =>
  `{{$s := ${JSON.stringify(text)}}}{{range seq 1 ${doublings}}}{{$s = print $s $s}}{{end}}`
const repeated = (call: string, before = '', keys?: () => Keys): WorstCase => ({
  source: before + forEver(`{{$x := ${call}}}`),
  ends: STEPS,
  isSteady: true,
  ...(keys && { keys }),
})
const once = (before: string, call: string, ends = EITHER): WorstCase => ({
  source: `${before}{{len (${call})}}`,
  ends,
})
const manyKeys = (): Keys => keysOf(20_000, (at) => [`/a/b${at % 100}/c${at}`, `v${(at * 7919) % 20_000}`])
const deepKeys = (): Keys => keysOf(20_000, (at) => [`/k${at}${'/a'.repeat(250)}`, ''])
const stored = (value: () => string, call: string, ends: RegExp): WorstCase => ({
  source: `{{getv "/v" | ${call} | len}}`,
  keys: () => ({ '/v': value() }),
  ends,
})
const DOUBLING_MAP = (times: number): string =>
  `{{$m := map "a" 1}}{{range seq 1 ${times}}}{{$m = map "a" $m "b" $m}}{{end}}`
const CHAIN = '{{$m := map "a" 1}}{{range seq 1 50000}}{{$m = map "a" $m}}{{end}}'
const FILE_CHARS = 4_000_000

export const WORST_CASES: Readonly<Record<string, WorstCase>> = {
  'empty ranges': { source: forEver(''), ends: STEPS },
  'calls that fork': {
    source:
      '{{define "r"}}{{if lt . 99}}{{template "r" add . 1}}{{template "r" add . 1}}{{end}}{{end}}{{template "r" 0}}',
    ends: STEPS,
  },
  'output in single characters': { source: forEver('€'), ends: STEPS },
  'a text that doubles': { source: long('€', 40), ends: ROOM },
  'a text that grows by single characters': { source: `{{$s := ""}}${forEver('{{$s = print $s "€"}}')}`, ends: STEPS },
  'a map that doubles': { source: DOUBLING_MAP(40), ends: ROOM },
  'a chain of maps': { source: `{{$m := 1}}${forEver('{{$m = map "a" $m}}')}`, ends: ROOM },
  'long texts in each call': {
    source: `{{define "r"}}{{template "r" toUpper .}}{{end}}${long('a', 22)}{{template "r" $s}}`,
    ends: EITHER,
  },
  'long texts as arguments': once(long('€', 23), `map${' (replace $s "x" "" 1 | base64Encode)'.repeat(40)}`),
  'short parts of long texts': {
    source: `${long('€', 22)}{{$m := 1}}${forEver('{{$m = map "a" $m "b" (index (split (print "more than a few letters," . $s) ",") 0)}}')}`,
    ends: STEPS,
  },
  'short ends of long texts': {
    source: `${long('€', 22)}{{$m := 1}}${forEver('{{$m = map "a" $m "b" (trimSuffix (print "more than a few letters" $s) $s)}}')}`,
    ends: STEPS,
  },
  'the longest output beside a long text': {
    source: `${long('€', 24)}{{contains $s "a"}}${'{{printf "€%999999s" ""}}'.repeat(67)}`,
    ends: RENDERED,
  },
  'many variables': {
    source: `{{define "r"}}${'{{$a := 1}}'.repeat(90_000)}{{template "r"}}{{end}}{{template "r"}}`,
    ends: ROOM,
  },
  'many variables that are gone': {
    source: `{{define "r"}}{{if 1}}${Array.from({ length: 90_000 }, (_, at) => `{{$a${at} := 1}}`).join('')}{{end}}{{template "r"}}{{end}}{{template "r"}}`,
    ends: /more than 200 deep/,
  },
  'the first of many variables': {
    source: `{{$a := 1}}${'{{$b := $a}}'.repeat(90_000)}${forEver('{{$x := $a}}')}`,
    ends: STEPS,
  },
  'many arguments that are never read': repeated(`or 1${' 1'.repeat(400_000)}`),
  'a break in a range over a map': {
    source: `{{$m := tree "/a/b1"}}${forEver('{{range $m}}{{break}}{{end}}')}`,
    keys: manyKeys,
    ends: STEPS,
  },
  'replace by a long text': once(long('a', 16), 'replace $s "" $s -1', ROOM),
  'join by a long text': once(long('a', 16), 'join (split $s "") $s', ROOM),
  'split into characters': once(long('€', 25), 'split $s ""', ROOM),
  'a wide format of a list': once('', 'printf "%1000000d" (seq 1 100000)'),
  'a search with false starts': once(
    `${long('a', 20)}{{$p := print $s "b" $s}}`,
    'contains (print $s $s $s) $p | print',
    STEPS,
  ),
  ...Object.fromEntries(
    ['html', 'js', 'urlquery', 'printf "%q"', 'printf "% x"', 'toJSON', 'toYAML', 'dir', 'gets', 'datetime.Format'].map(
      (call) => [`${call} of a long text`, once(long('"\x01/\u2028', 23), `${call} $s`)],
    ),
  ),
  'toJSON of a large map': once(DOUBLING_MAP(16), 'toJSON $m', RENDERED),
  'toYAML of a large map': once(DOUBLING_MAP(15), 'toYAML $m', RENDERED),
  'toYAML of a long list': once(long('a,', 19), 'toYAML (split $s ",")', RENDERED),
  'toYAML of a long value': stored(() => '€ a\n'.repeat(2_500_000), 'toYAML', RENDERED),
  'toYAML of a long value in a map': once(long('1', 23), 'toYAML (map "a" $s)', RENDERED),
  'toYAML of a long phrase in a map': once(long('a \n', 21), 'toYAML (map "a" $s)', RENDERED),
  'toYAML of blanks in a map': once(long(' ', 22), 'toYAML (map "a" (print "a" $s "a"))', RENDERED),
  'toYAML of a long time of day': once(long('1:', 22), 'toYAML (map "a" (print $s 1))', RENDERED),
  'toYAML of quotes': once(long('"\'', 22), 'toYAML (map $s 1)', RENDERED),
  'JSON of as many names as fit': stored(
    () => JSON.stringify(keysOf(900_000, (at) => [`k${at}`, ''])),
    'json',
    RENDERED,
  ),
  'pairs of as many keys as fit': {
    source: '{{len (gets "/*")}}',
    keys: () => keysOf(900_000, (at) => [`/k${at}`, '']),
    ends: ROOM,
  },
  'the longest text as the only output': {
    source: `${long('€', 25)}{{$s}}{{$s = ""}}${'{{printf "€%999999s" ""}}'.repeat(33)}`,
    ends: RENDERED,
  },
  'print of a deep value': once(CHAIN, 'print $m', DEEP),
  'toJSON of a deep value': once(CHAIN, 'toJSON $m', DEEP),
  'the type of a deep list': stored(() => deepJson(300), 'jsonArray | printf "%T"', RENDERED),
  'deep JSON': stored(() => deepJson(100_000), 'jsonArray', DEEP),
  'JSON of empty maps': stored(() => `[${'{},'.repeat(3_000_000)}1]`, 'jsonArray', EITHER),
  'JSON of as many maps as fit': stored(() => `[${'{"a":1},'.repeat(350_000)}1.0]`, 'jsonArray', RENDERED),
  'JSON of as many numbers as fit': stored(() => `[${'1,'.repeat(1_100_000)}1.0]`, 'jsonArray', RENDERED),
  'JSON of a long number': stored(() => `[${'1'.repeat(10_000_000)}]`, 'jsonArray', /a number has more/),
  'atoi of a long number': stored(() => '1'.repeat(10_000_000), 'atoi', /does not fit/),
  'base64 of the longest value': stored(() => 'QUJD'.repeat(2_600_000), 'base64Decode', RENDERED),
  'base of many slashes': stored(() => `${'/'.repeat(10_000_000)}a`, 'base', RENDERED),
  'the longest pattern': {
    source: `{{gets "${'*a'.repeat(2048)}"}}{{gets "${'?'.repeat(4096)}"}}`,
    keys: () => ({ '/a': '' }),
    ends: RENDERED,
  },
  'a tree of deep keys': { source: '{{len (tree "/")}}', keys: deepKeys, ends: EITHER },
  'a document of deep keys': { source: '{{len (document "/")}}', keys: deepKeys, ends: EITHER },
  'a document of as many keys as fit': {
    source: '{{len (document "/")}}',
    keys: () => keysOf(400_000, (at) => [`/k${at}`, '']),
    ends: RENDERED,
  },
  'ever new patterns': { source: forEver('{{$x := gets (print "/*" . "*[a-z]?")}}'), ends: STEPS },
  ...Object.fromEntries(
    [
      'seq 1 100000',
      'reverse $n',
      'slice $n 1',
      'print $n',
      'toJSON $n',
      'toYAML 1',
      'toYAML (map "a" 1)',
      'json "{\\"a\\":1}"',
      'printf "%d %5s" 1 "a"',
      'printf "%.99f" 1e-9',
      'print 1.5',
      'print datetime',
      'datetime.Year',
      'fileExists "."',
      'lookupIP "a"',
      'map "a" 1',
    ].map((call) => [`${call} for ever`, repeated(call)]),
  ),
  ...Object.fromEntries(
    [
      'len $s',
      'index $s 1',
      'contains $s "€b"',
      'toUpper $s',
      'js $s',
      'lt $s $s',
      'base64Encode $s',
      'dir $s',
      'toJSON $s',
      'replace $s "a" "" -1',
      'sortByLength (split $s "")',
    ].map((call) => [`${call} for ever`, repeated(call, long('€a/\u{1f600}', 14))]),
  ),
  ...Object.fromEntries(
    ['gets "/a/*/*"', 'getvs "/a/*/*"', 'ls "/a"', 'lsdir "/a"', 'tree "/a"', 'toYAML (document "/a")'].map((call) => [
      `${call} for ever`,
      repeated(call, '', manyKeys),
    ]),
  ),
  'the deepest value in the deepest place': {
    source: `{{define "r"}}${'{{range seq 1 1}}'.repeat(198)}{{if lt $ 199}}{{template "r" add $ 1}}{{else}}{{${'(print '.repeat(197)}(toYAML (jsonArray (getv "/v")))${')'.repeat(197)}}}{{end}}${'{{end}}'.repeat(198)}{{end}}{{template "r" 0}}`,
    keys: () => ({ '/v': deepJson(300) }),
    ends: RENDERED,
  },
  'a file of actions': { source: '{{.}}'.repeat(FILE_CHARS / 5), ends: /more than \d+ words/ },
  'as many actions as fit, and all the bytes': {
    source: `${'{{1}}'.repeat(166_000)}{{$m := 1}}${forEver('{{$m = map "a" $m}}')}`,
    ends: ROOM,
  },
  'a file of blanks': { source: `${' '.repeat(FILE_CHARS)}a{{- 1}}`, ends: RENDERED },
  'a file of escapes': { source: `{{"${'\\n'.repeat(FILE_CHARS / 2)}"}}`, ends: RENDERED },
  'a file of one name': { source: `{{$${'\u0436'.repeat(FILE_CHARS / 2)} := 1}}`, ends: RENDERED },
  'a file of one number': { source: `{{${'1'.repeat(FILE_CHARS)}}}`, ends: /integer overflow/ },
  'a file of definitions': {
    source: `{{define "a"}}${' '.repeat(FILE_CHARS / 2)}x{{end}}${'{{$a := 1}}{{define "a"}}{{end}}'.repeat(40_000)}`,
    ends: RENDERED,
  },
}
