/** Tests which values the console masks as secrets. */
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
  ['/_rollout_values/web/lane/7c1e02ab', '[["/app/x","hunter2"]]', true],
  ['/app/DB_PASS', 'x', true],
  ['/app/DB_PASS_2', 'x', true],
  ['/app/DBPASS', 'x', true],
  ['/app/redisPass', 'x', true],
  ['/app/ADMIN_PW', 'x', true],
  ['/app/env', 'HOST=db\nDB_PASS=hunter2', true],
  ['/app/settings', '{"redisPwd": "hunter2"}', true],
  ['/_rollouts/web/lane/state', '{}', false],
  ['/app/settings', 'compass: north', false],
  ['/app/password', '', false],
  ['/app/password_min_length', '12', false],
  ['/app/bypass', 'on', false],
  ['/app/url', 'https://example.com:8443/a@b', false],
  ['/services/web/1', '{"host":"10.0.0.1","status":"passing"}', false],
])('key %s with value %s is masked as a secret: %s', ([key, value, isMasked]) =>
  expect(looksSecret(key, value)).toBe(isMasked),
)
