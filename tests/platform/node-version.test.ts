/** Which Node.js is too old, and that the library refuses it in one sentence that says what to do. */
import { expect, test } from 'vitest'
import { isTooOld, unsupportedNodeMessage } from '../../src/platform/node-version.ts'

test.each(['18.20.4', '20.20.2', '23.11.0'])('%s is too old', (version) => {
  expect(isTooOld(version)).toBe(true)
  expect(unsupportedNodeMessage(version)).toMatch(
    /^musterd needs Node\.js 24 or newer, this is [\d.]+: `npm .*install node@26` /,
  )
})

test.each(['24.0.0', '26.10.0', '100.1.0'])('%s will do', (version) => {
  expect(isTooOld(version)).toBe(false)
  expect(unsupportedNodeMessage(version)).toBeUndefined()
})
