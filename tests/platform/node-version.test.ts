/** A Node.js that is too old is refused in one sentence that says what to do. */
import { expect, test } from 'vitest'
import { refuseCommand, refuseImport } from '../../src/platform/node-version.ts'

test.each(['18.20.4', '20.20.2', '23.11.0'])('%s is too old', (version) => {
  expect(refuseCommand('muster', version)).toBe(
    `muster: needs Node.js 24 or newer, this is ${version}: \`npx --package=node@26 -- muster\` fetches one and runs on it`,
  )
  expect(refuseImport(version)).toMatch(/^musterd needs Node\.js 24 or newer, this is [\d.]+: `npm install node@26` /)
})

test.each(['24.0.0', '26.10.0', '100.1.0'])('%s will do', (version) => {
  expect(refuseCommand('muster', version)).toBeUndefined()
  expect(refuseImport(version)).toBeUndefined()
})
