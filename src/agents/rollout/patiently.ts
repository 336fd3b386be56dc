/** Asks again until the signal aborts: an election is no reason to give up. */
import pRetry from 'p-retry'
import { ClientError } from '../../client/errors.ts'

const PAUSE_MS = 200

export function patiently<T>(ask: () => Promise<T>, signal: AbortSignal): Promise<T> {
  const pace = { retries: Number.POSITIVE_INFINITY, factor: 1, minTimeout: PAUSE_MS }
  return pRetry(() => ask(), {
    ...pace,
    signal,
    shouldRetry: ({ error }) => error instanceof ClientError && error.retriable,
  })
}
