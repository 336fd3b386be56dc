/** Tests that form decoding matches byte-by-byte decoding, wherever an escape falls within a four-byte word. */

import * as fc from 'fast-check'
import { expect, test } from 'vitest'
import { decodeFormText, decodeUtf8, unescapeBytes } from '../../../src/http/request/text.ts'
import { cases } from '../../support/search.ts'

const PIECES = [
  'a',
  'abcde',
  '+',
  '%2B',
  '%2f',
  '%25',
  '%00',
  '%C3%A9',
  '%EF%BB%BF',
  '%ff',
  '\xc3\xa9',
  '\xa5',
  '\xab',
  '$',
  '*',
  '\0',
]

test('decodeFormText matches byte-by-byte decoding for random form text', async () => {
  const texts = fc.tuple(
    fc.array(fc.constantFrom(...PIECES), { maxLength: 30 }),
    fc.constantFrom('', '', '%', '%2', '%+1abc', '%g0'),
  )
  const property = fc.property(texts, ([pieces, end]) => {
    const text = pieces.join('') + end
    const bytes = unescapeBytes(text.replaceAll('+', ' '))
    expect(decodeFormText(text)).toEqual(typeof bytes === 'string' ? decodeUtf8(bytes) : unescapeBytes(text))
  })
  await fc.assert(property, { numRuns: cases(2000) })
})
