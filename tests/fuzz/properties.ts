/** Fuzzes the Java properties parser against our own exporter. `java-properties.ts` compares with Java itself. */
import assert from 'node:assert/strict'
import * as fc from 'fast-check'
import { writeDocument } from '../../src/agents/apply/write.ts'
import { anyText } from '../support/any-text.ts'
import { documentOf, LONG_CHARS, pairsIn } from './flat-file.ts'
import { type Properties, pumped, soup } from './target.ts'

export const PIECES = [
  ...['\\\n', '\\\\', '\r\n', '\\u', '\\u00e4', '\\ud83d', '\\ude00', '\n#---\n', '\n!---', 'a=', '\nb='],
  ...'abnt0 \t\f\n\r\\=:#!é😀\v\u00a0\u2028',
]

const word = fc.oneof(soup(PIECES, 5), anyText(5))

export const properties: Properties = {
  'every document has an export, which is read back': fc.property(
    fc.uniqueArray(fc.tuple(word, word), { maxLength: 3, selector: ([name]) => name }),
    (pairs) => {
      const text = writeDocument('/app', documentOf(pairs), 'properties').join('')
      assert.deepEqual(pairsIn(text, { format: 'properties' }), pairs)
    },
  ),
  'a long file takes little time': pumped(PIECES, LONG_CHARS, (text) =>
    pairsIn(text, { format: 'properties', documents: 'all' }),
  ),
}
