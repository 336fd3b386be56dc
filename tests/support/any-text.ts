/**
 * Generates random text from any code points. Avoids fast-check's `unit: 'binary'`, which builds a map of all 1.1 million code points that
 * stays in the worker's memory.
 */
import * as fc from 'fast-check'

const SURROGATES = { first: 0xd800, count: 0x800 }

const unit = fc.nat(0x10ffff - SURROGATES.count).map(
  (place) => String.fromCodePoint(place < SURROGATES.first ? place : place + SURROGATES.count),
  // The way back lets fast-check mix in words such as `__proto__`.
  (text) => {
    if (typeof text !== 'string' || [...text].length !== 1) throw new Error('not one code point')
    const code = text.codePointAt(0)
    return code < SURROGATES.first ? code : code - SURROGATES.count
  },
)

export function anyText(maxLength?: number): fc.Arbitrary<string> {
  return fc.string({ unit, maxLength })
}
