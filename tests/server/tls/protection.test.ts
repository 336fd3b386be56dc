/** Tests that a member or proxy refuses to start when a security option would have no effect. */
import { existsSync } from 'node:fs'
import { join } from 'node:path'
import { pino } from 'pino'
import { expect, test } from 'vitest'
import { loadConfig } from '../../../src/server/config/load.ts'
import { start } from '../../../src/server/server.ts'
import { checkMemberSecurity, checkProxySecurity } from '../../../src/server/tls/security-checks.ts'
import { scratchDir } from '../../support/scratch.ts'

const [HTTP, HTTPS] = ['http://127.0.0.1:1', 'https://127.0.0.1:2']
const PAIR = '--cert-file=c --key-file=k'
const MUTUAL = `${PAIR} --trusted-ca-file=ca --client-cert-auth`
const PEER_MUTUAL = '--peer-cert-file=c --peer-key-file=k --peer-trusted-ca-file=ca --peer-client-cert-auth'
const LOGINS = `--initial-root-token-hash=${'0'.repeat(64)}`

function configOf(urls, flags, ...more) {
  const words = [`--listen-client-urls=${urls}`, `--advertise-client-urls=${urls}`, ...flags.split(' '), ...more]
  const loaded = loadConfig(words, {})
  if ('exit' in loaded) throw new Error(loaded.exit.stderr)
  return loaded.config
}

function verdict(check, config) {
  try {
    check(config)
    return 'starts'
  } catch (error) {
    return error.message
  }
}

test.for([
  // The client URLs, other flags, what a member says, and what a proxy says if that differs.
  [HTTP, MUTUAL, `--client-cert-auth requires certificates, but ${HTTP} would serve without them`],
  [`${HTTPS},${HTTP}`, MUTUAL, `--allow-insecure-urls ${HTTP}`],
  [`${HTTPS},${HTTP}`, `${MUTUAL} --allow-insecure-urls=${HTTP}`, 'starts'],
  [`${HTTPS},${HTTP}`, `${MUTUAL} --allow-insecure-urls=http://127.0.0.1:3`, 'requires certificates'],
  [`${HTTPS},http://localhost:1`, `${MUTUAL} --allow-insecure-urls=http://localhost:1`, 'starts'],
  [`${HTTPS},${HTTP}`, `${PAIR} --trusted-ca-file=ca`, '--trusted-ca-file requires certificates'],
  [HTTP, '--trusted-ca-file=ca', '--trusted-ca-file requires certificates', 'starts'],
  [HTTP, '--client-cert-allowed-hostname=a', '--client-cert-allowed-hostname requires certificates'],
  [HTTP, PAIR, '--cert-file asks for TLS', 'starts'],
  [HTTP, '--auto-tls', '--auto-tls asks for TLS'],
  [`${HTTPS},${HTTP}`, PAIR, 'starts'],
  [HTTPS, `${MUTUAL} --listen-metrics-urls=${HTTP}`, 'starts'],
  [HTTPS, `${PAIR} --client-cert-auth`, 'name your CA with --trusted-ca-file'],
  [HTTPS, `${PAIR} --client-crl-file=crl`, '--client-crl-file would keep nobody out'],
  [HTTP, PEER_MUTUAL, '--peer-client-cert-auth requires certificates', 'starts'],
  [HTTP, '--peer-auto-tls', '--peer-auto-tls asks for TLS', 'starts'],
  [HTTP, LOGINS, 'starts'],
  [HTTP, `${LOGINS} --listen-peer-urls=http://0.0.0.0:3`, 'can bypass them as a member', 'starts'],
  [HTTP, `${LOGINS} --listen-peer-urls=http://0.0.0.0:3 --allow-insecure-urls=http://0.0.0.0:3`, 'starts'],
  [HTTP, `${LOGINS} --listen-peer-urls=https://0.0.0.0:3 ${PEER_MUTUAL}`, 'starts'],
  [HTTP, '--listen-peer-urls=http://0.0.0.0:3', 'starts'],
])(
  'the startup security check for client URLs %s with flags %s gives: %s',
  ([urls, flags, ofMember, ofProxy = ofMember]) => {
    const config = configOf(urls, flags)
    expect(verdict(checkMemberSecurity, config)).toContain(ofMember)
    expect(verdict(checkProxySecurity, config)).toContain(ofProxy)
  },
)

test.for(['off', 'on'])('the security check fails before the data directory is created (--proxy %s)', async (mode) => {
  const dataDir = join(await scratchDir(), 'data')
  const config = configOf(HTTP, MUTUAL, `--proxy=${mode}`, `--data-dir=${dataDir}`)
  await expect(start(config, pino({ enabled: false }))).rejects.toThrow('requires certificates')
  expect(existsSync(dataDir)).toBe(false)
})

test('a proxy rejects --require-login, which only members enforce', () => {
  expect(() => configOf(HTTP, '--proxy=on --require-login')).toThrow('--require-login has no effect on a proxy')
})
