/**
 * Tests responses that are sent before the request body is read. The body is discarded, and the connection closes when the body ends, not
 * after a timeout.
 */
import { once } from 'node:events'
import { expect, onTestFinished, test, vi } from 'vitest'
import { startBothWays } from '../../support/both-ways.ts'
import { requestText } from '../../support/http-member.ts'

const OTHER_SITE = ['Origin: http://elsewhere.example']

test.for([
  ['no body', requestText('DELETE', '/v2/keys/a', undefined, OTHER_SITE)],
  ['a short body', requestText('PUT', '/v2/keys/a', 'value=1', OTHER_SITE)],
  ['a body too large to buffer', requestText('PUT', '/v2/keys/a', `value=${'x'.repeat(8_000_000)}`, OTHER_SITE)],
  ['an unknown method', requestText('get', '/v2/keys/a', undefined, OTHER_SITE)],
] as const)(
  'closes the connection without a timeout after rejecting a request with %s based on its headers',
  async ([, request]) => {
    const connection = await (await startBothWays('tcp', { hostWhitelist: ['a'] })).connect()
    vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout'] })
    onTestFinished(() => void vi.useRealTimers())
    await once(connection.send(request).socket, 'close')
    expect(connection.text).toMatch(/^HTTP\/1\.1 403 .*see --cors\n$/s)
  },
)
