/**
 * Best-effort deletion of our own keys, with retries that outlast a leader election. A key that cannot be deleted expires by its TTL.
 */
import { backoffMs, pause } from '../../platform/backoff.ts'
import { ApiError, ClientError } from '../errors.ts'
import type { Keys } from '../keys/keys.ts'

/** How long a deletion is retried. This is longer than a leader election takes. */
const REMOVAL_MS_MAX = 3_000
const ATTEMPT_MS_MAX = 1_500
const DELAY_MS_MIN = 50
const DELAY_MS_MAX = 500

/**
 * Deletes a ticket (a key in the queue of a lock or election), and then the queue's directory if it is empty, so that unused lock names
 * leave nothing behind. This is safe against new waiters: the deletion fails on a non-empty directory, and a new ticket recreates it. Never
 * rejects.
 */
export async function removeTicket(client: Pick<Keys, 'delete'>, path: string): Promise<void> {
  const directory = path.slice(0, path.lastIndexOf('/'))
  if (!(await removeOwnKey(client, path)) || directory === '') return
  try {
    await client.delete(directory, { dir: true, timeoutMs: ATTEMPT_MS_MAX, attemptsMax: 1 })
  } catch {
    // The directory is not empty, or the request failed. The next client to leave the queue tries again.
  }
}

/**
 * Deletes a key, and retries for about three seconds. Never rejects.
 * @returns whether a server responded.
 */
export async function removeOwnKey(client: Pick<Keys, 'delete'>, path: string): Promise<boolean> {
  const deadline = AbortSignal.timeout(REMOVAL_MS_MAX)
  for (let failures = 1; !deadline.aborted; failures += 1) {
    try {
      await client.delete(path, { timeoutMs: ATTEMPT_MS_MAX, signal: deadline })
      return true
    } catch (error) {
      if (!(error instanceof ClientError) || !error.retriable) return error instanceof ApiError
      await pause(backoffMs(failures, DELAY_MS_MAX, DELAY_MS_MIN), deadline)
    }
  }
  return false
}
