/**
 * Fuzzes the `.env` parser against the dotenv package and against our own exporter. tests/agents/apply/shells.integration.test.ts compares with real
 * shells.
 */
import assert from 'node:assert/strict'
import { parse } from 'dotenv'
import * as fc from 'fast-check'
import { ConfigError } from '../../src/agents/apply/errors.ts'
import { writeDocument } from '../../src/agents/apply/write.ts'
import { documentOf, LONG_CHARS, pairsIn } from './flat-file.ts'
import { damaged, type Properties, pumped, soup } from './target.ts'

const DIALECTS = ['env', 'dotenv', 'shell'] as const
/** Without U+2028, at which dotenv's regular expression ends a comment, and no editor or shell does. */
const PIECES = [
  'export ',
  'A=',
  '\nB=',
  ': ',
  ' #',
  '\\n',
  '\\"',
  '\r\n',
  '$A',
  ...'abn \t\n\r"\'`\\#$=:;~é\u00a0\ufeff',
]

const line = fc.tuple(
  fc.constantFrom('', 'export ', '  ', '\n', '# a\n'),
  fc.constantFrom('=', ' = ', ': '),
  fc.constantFrom('', '"', "'", '`'),
  soup(PIECES, 4),
  fc.constantFrom('\n', '\r\n', ' # a\n'),
)
const file = fc
  .array(line, { minLength: 1, maxLength: 3 })
  .map((lines) =>
    lines.map(([head, sign, quote, inner, end], at) => `${head}V${at}${sign}${quote}${inner}${quote}${end}`).join(''),
  )
const anyFile = fc.oneof(file, damaged(file, PIECES), soup(PIECES, 12))

export const properties: Properties = {
  'a file is read as dotenv reads it, or refused with a line': fc.property(
    anyFile,
    fc.constantFrom('env', 'dotenv'),
    (text, format) => {
      const pairs = pairsIn(text, { format })
      fc.pre(pairs !== undefined)
      // dotenv passes over other names, which muster keeps, and takes further lines of their values for assignments.
      const known = pairs.filter(([name]) => /^[\w.-]+$/.test(name))
      fc.pre(known.length === pairs.length || pairs.every(([, value]) => !value.includes('\n')))
      assert.deepEqual(Object.fromEntries(known), { ...parse(text) })
    },
  ),
  'an export is read back, and every value without a carriage return has one for shells': fc.property(
    fc.array(soup([...PIECES, '\u2028'], 6), { minLength: 1, maxLength: 3 }),
    fc.constantFrom(...DIALECTS),
    (values, format) => {
      const pairs = values.map((value, at) => [`V${at}`, value] as const)
      try {
        const text = writeDocument('/app', documentOf(pairs), format).join('')
        assert.deepEqual(pairsIn(text, { format }), pairs)
        if (format !== 'shell') assert.deepEqual(Object.entries(parse(text)), pairs)
      } catch (error) {
        if (!(error instanceof ConfigError) || (format === 'shell' && !values.join().includes('\r'))) throw error
      }
    },
  ),
  'any file is read as a shell quotes, or refused with a line': fc.property(anyFile, (text) => {
    pairsIn(text, { format: 'shell' })
  }),
  'a long file takes little time': pumped(PIECES, LONG_CHARS, (text) => {
    for (const format of DIALECTS) pairsIn(`V=${text}`, { format })
    pairsIn(text, { format: 'env' })
  }),
}
