/** Which values the console masks. */
import { expect, test } from 'vitest'
import { looksSecret } from '../../console/secrets.ts'

test.for([
  ['/app/DB_PASSWORD', 'x', true],
  ['/app/apiKey', 'x', true],
  ['/app/secrets/db', 'x', true],
  ['/app/secret_key_base', 'x', true],
  ['/app/db', 'postgres://app:hunter2@db/shop', true],
  ['/app/settings', '{"db": {"password": "hunter2"}}', true],
  ['/app/tls', '-----BEGIN EC PRIVATE KEY-----', true],
  ['/app/ci', `muster_${'0'.repeat(48)}`, true],
  ['/app/password', '', false],
  ['/app/password_min_length', '12', false],
  ['/app/bypass', 'on', false],
  ['/app/url', 'https://example.com:8443/a@b', false],
  ['/services/web/1', '{"host":"10.0.0.1","status":"passing"}', false],
])('%s with %s: %s', ([key, value, isMasked]) => expect(looksSecret(key, value)).toBe(isMasked))
