/** Tests a failed comparison against a long value, which the error includes. */
import { ServerResponse } from 'node:http'
import { expect, onTestFinished, test, vi } from 'vitest'
import { startChanges } from '../../support/changes-rig.ts'

test('a compare-failed error with a long value is sent in chunks, with the same headers as a short one', async () => {
  const { client, url } = await startChanges()
  await client.set('/short', '<')
  const { index } = await client.set('/long', '<'.repeat(200_000))
  const writes = vi.spyOn(ServerResponse.prototype, 'write')
  onTestFinished(() => writes.mockRestore())
  const swap = (key: string) => fetch(`${url}/v2/keys/${key}?prevValue=x&value=y`, { method: 'PUT' })
  const headOf = ({ status, headers }: Response) => [status, ...[...headers].filter(([name]) => name.startsWith('x-'))]
  const long = await swap('long')
  const cause = `[x != ${'\\u003c'.repeat(200_000)}]`
  const expected = `{"errorCode":101,"message":"Compare failed","cause":"${cause}","index":${index}}\n`
  expect((await long.text()) === expected).toBe(true)
  expect(writes.mock.calls.length).toBeGreaterThan(3)
  expect(headOf(long)).toEqual(headOf(await swap('short')))
})
