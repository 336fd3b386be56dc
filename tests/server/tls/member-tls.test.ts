/** Tests the startup warning about a peer port that unauthenticated clients can reach. */
import { expect, test } from 'vitest'
import type { Config } from '../../../src/server/config/config.ts'
import { loadConfig } from '../../../src/server/config/load.ts'
import { openTls } from '../../../src/server/tls/member-tls.ts'
import { unprotectedPeerUrls } from '../../../src/server/tls/security-checks.ts'

function configOf(urls: string, ...words: readonly string[]): Config {
  const loaded = loadConfig(['--listen-peer-urls', urls, ...words], {})
  if ('exit' in loaded) throw new Error(loaded.exit.stderr)
  return loaded.config
}

const FILES = ['--peer-cert-file', 'm.pem', '--peer-key-file', 'm-key.pem']
const CHECKED = [...FILES, '--peer-trusted-ca-file', 'ca.pem', '--peer-client-cert-auth']

test.each([
  ['http://0.0.0.0:2380', [], true],
  ['http://0.0.0.0:2380', ['--allow-insecure-urls=http://0.0.0.0:2380'], false],
  ['http://[::]:2380', [], true],
  ['http://10.0.0.1:2380', CHECKED, true],
  ['https://10.0.0.1:2380', FILES, true],
  ['https://10.0.0.1:2380', ['--peer-auto-tls'], true],
  ['https://10.0.0.1:2380', CHECKED, false],
  ['http://localhost:2380,http://127.0.0.2:2380', [], false],
])('the peer port %s with flags %j is reported as unprotected: %s', (urls, words, isOpen) => {
  expect(unprotectedPeerUrls(configOf(urls, ...words)).length > 0).toBe(isOpen)
})

test('the warning names the unprotected peer URLs and the flag that protects them', async () => {
  const warnings: string[] = []
  const log = { info() {}, error() {}, warn: (_: object, message: string) => void warnings.push(message) }
  const tls = await openTls(configOf('http://127.0.0.1:2380,http://10.0.0.1:2380'), log)
  tls.close()
  expect(warnings).toEqual([
    expect.stringMatching(/peer port .*\(http:\/\/10\.0\.0\.1:2380\).*--peer-client-cert-auth/),
  ])
})
