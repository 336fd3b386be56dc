/** Tests the properties derived from the client or peer TLS settings. */
import { expect, test } from 'vitest'
import { canServe, isConfigured, requiresCertificate } from '../../../src/server/tls/settings.ts'
import { NO_TLS } from '../../support/tls-rig.ts'

const PAIR = { ...NO_TLS, certFile: 'cert.pem', keyFile: 'key.pem' }

test('derives whether TLS is configured, can be served, and requires client certificates', () => {
  expect([NO_TLS, PAIR, { ...NO_TLS, auto: true }, { ...NO_TLS, trustedCaFile: 'ca.pem' }].map(isConfigured)).toEqual([
    false,
    true,
    true,
    true,
  ])
  expect(canServe({ ...NO_TLS, trustedCaFile: 'ca.pem' })).toBe(false)
  expect(canServe({ ...NO_TLS, certFile: 'cert.pem' })).toBe(false)
  expect(requiresCertificate(PAIR)).toBe(false)
  expect(requiresCertificate({ ...PAIR, trustedCaFile: 'ca.pem' })).toBe(true)
  expect(requiresCertificate({ ...PAIR, allowedCn: 'member' })).toBe(true)
})
