/** Tests that a health check derives the member's URL from the environment that the member was started with. */
import { expect, test } from 'vitest'
import { ownClientUrl } from '../../../src/server/config/own-url.ts'

test.each([
  [undefined, 'http://127.0.0.1:2379'],
  ['http://0.0.0.0:2379', 'http://127.0.0.1:2379'],
  ['http://[::]:4001', 'http://[::1]:4001'],
  ['http://10.0.0.1:80,http://127.0.0.1:2379', 'http://10.0.0.1:80'],
  ['http://[fe80::1]:80', 'http://[fe80::1]:80'],
])('for the listen URLs %s, the health check connects to %s', (listen, url) => {
  expect(ownClientUrl({ MUSTER_LISTEN_CLIENT_URLS: listen })).toBe(url)
  expect(ownClientUrl({ ETCD_LISTEN_CLIENT_URLS: listen })).toBe(url)
})

test('throws a descriptive error for an invalid listen URL', () => {
  expect(() => ownClientUrl({ MUSTER_LISTEN_CLIENT_URLS: 'x' })).toThrow('URL scheme must be http or https: x')
})
