/** Tests that the keys handler paces refreshes, and only them. */
import { expect, onTestFinished, test, vi } from 'vitest'
import { RefreshPacer } from '../../../src/http/keys/refresh-pacer.ts'
import { requestText, startHttp } from '../../support/http-member.ts'

test("a refresh is paced by its connection and by its key's remaining TTL, and another write is not paced", async () => {
  const http = await startHttp()
  onTestFinished(() => http.close())
  using add = vi.spyOn(RefreshPacer.prototype, 'add')
  const connection = await http.connect()
  for (const [at, form] of ['value=x&ttl=30', 'refresh=true&ttl=60', 'refresh=true&ttl=60'].entries()) {
    connection.send(requestText('PUT', '/v2/keys/key', form))
    await connection.until('an answer', (received) => received.split('"action":"set"').length === at + 2)
  }
  const [first, second] = add.mock.calls
  expect(add.mock.calls.map(([, ttlLeftMs]) => Math.round(ttlLeftMs / 10_000))).toEqual([3, 6])
  expect(second[0]).toBe(first[0])
})
