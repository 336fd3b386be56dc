import { expect, test, vi } from 'vitest'
import { ApiError } from '../../src/client/errors.ts'
import { withRetry } from '../../src/client/with-retry.ts'

const UNAVAILABLE = new ApiError(503, 0, 'no leader', '', 0)

test('retries a retriable failure, but not a permanent one', async () => {
  const refused = new ApiError(401, 110, 'refused', '', 0)
  const request = vi.fn().mockRejectedValueOnce(UNAVAILABLE).mockRejectedValue(refused)
  await expect(withRetry(request, new AbortController().signal)).rejects.toBe(refused)
  expect(request).toHaveBeenCalledTimes(2)
})

test('a success that arrives after the abort is returned', async () => {
  const deadline = new AbortController()
  const request = async () => {
    deadline.abort()
    return 'reverted'
  }
  expect(await withRetry(request, deadline.signal)).toBe('reverted')
})

test('a failure that arrives after the abort is not retried', async () => {
  const deadline = new AbortController()
  const request = vi.fn(async () => {
    deadline.abort(new Error('too late'))
    throw UNAVAILABLE
  })
  await expect(withRetry(request, deadline.signal)).rejects.toThrow('too late')
  expect(request).toHaveBeenCalledTimes(1)
})
