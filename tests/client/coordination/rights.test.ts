/** Tests that, with authentication enabled, locks and elections need permission only for the queue directory next to their path. */

import { expect, test } from 'vitest'
import { errorOf } from '../../support/odd-server.ts'
import { startWithUsersOn } from '../../support/users-on.ts'

test('a user with access to one directory can use locks and elections only in that directory', async () => {
  const { as } = await startWithUsersOn(['/jobs/*'])
  const client = as('al:a')
  {
    await using lock = await client.lock('/jobs/nightly')
    expect(lock.signal.aborted).toBe(false)
  }
  expect(await client.election('/jobs/scheduler').lead('al', ({ fence }) => fence)).toBeGreaterThan(0)
  expect(await as('root:r').peek('/jobs/_lock-nightly')).toBeUndefined()
  expect(await errorOf(client.lock('/other/nightly'))).toMatchObject({ code: 110 })
  expect(await errorOf(client.session())).toMatchObject({ code: 110 })
})

test('the minimal documented permissions are enough for a lock with a session', async () => {
  const { as } = await startWithUsersOn(['/jobs/_lock-nightly*', '/_sessions/*'])
  await using session = await as('al:a').session()
  await using lock = await as('al:a').lock('/jobs/nightly', { session })
  expect(lock.signal.aborted).toBe(false)
})
