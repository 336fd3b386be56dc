/** Tests that every flag changes the built config. tests/tidy/settings.test.ts checks that the server reads each setting. */
import { expect, test } from 'vitest'
import { buildConfig } from '../../../src/server/config/build.ts'
import type { Option } from '../../../src/server/config/option.ts'
import { OPTION_ROWS } from '../../../src/server/config/options.ts'

function otherThanDefault({ kind, defaultValue, choices }: Option): string {
  if (kind === 'integer') return String(Number(defaultValue) + 1)
  if (kind === 'switch') return String(defaultValue !== 'true')
  if (kind === 'urls') return 'http://127.0.0.9:9'
  if (kind === 'cluster') return 'other=http://127.0.0.9:9'
  return choices?.find((choice) => choice !== defaultValue) ?? 'other'
}

test.each(OPTION_ROWS)('the option %s changes its setting', (key, option) => {
  const given = new Map([[option.flag, { text: otherThanDefault(option), source: 'a test', fromFlag: true }]])
  const field = { 'Client TLS': 'clientTls', 'Peer TLS': 'peerTls' }[option.group] ?? key
  expect(buildConfig(given)[field]).not.toEqual(buildConfig(new Map())[field])
})
