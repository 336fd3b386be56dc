/** Tests which Node.js versions are too old, and that the library rejects them with a one-sentence error that explains the fix. */
import { expect, test } from 'vitest'
import { isTooOld, unsupportedNodeMessage } from '../../src/platform/node-version.ts'

test.each(['18.20.4', '20.20.2', '23.11.0'])('rejects Node.js %s with an upgrade hint', (version) => {
  expect(isTooOld(version)).toBe(true)
  expect(unsupportedNodeMessage(version)).toMatch(
    /^musterd needs Node\.js 24 or newer, this is [\d.]+: `npm .*install node@26` /,
  )
})

test.each(['24.0.0', '26.10.0', '100.1.0'])('accepts Node.js %s', (version) => {
  expect(isTooOld(version)).toBe(false)
  expect(unsupportedNodeMessage(version)).toBeUndefined()
})
