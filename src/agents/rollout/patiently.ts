/** Asks again until the signal aborts: an election is no reason to give up. */
import { ClientError } from '../../client/errors.ts'
import { pause } from '../../platform/backoff.ts'

const PAUSE_MS = 200

export async function patiently<T>(ask: () => Promise<T>, signal: AbortSignal): Promise<T> {
  for (;;) {
    signal.throwIfAborted()
    try {
      return await ask()
    } catch (error) {
      if (!(error instanceof ClientError) || !error.retriable) throw error
    }
    await pause(PAUSE_MS, signal)
  }
}
