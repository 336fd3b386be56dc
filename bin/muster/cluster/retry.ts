/**
 * The `--wait` option of the `member` commands: retries while the cluster is not ready for the change.
 */

import type { Command } from 'commander'
import pRetry, { type RetryContext } from 'p-retry'
import { printNotice } from '../cli/exit.ts'
import { parseTimeMs } from '../cli/go-values.ts'
import { RequestFailed } from '../etcdctl/failures.ts'

const RETRY_INTERVAL_MS = 1_000

/** A temporary failure. The same command will succeed once the condition in the message is met. */
export class NotReadyError extends RequestFailed {}

export interface MemberWaitFlags {
  /** Milliseconds. */
  readonly wait?: number
}

export function addWaitOption(command: Command): Command {
  return command.option(
    '--wait <DURATION>',
    'if the cluster is not ready, retry for this long, such as 2m (default: no retry)',
    parseTimeMs,
  )
}

/** Runs `work`, and retries while it throws `NotReadyError` and time remains. Prints the reason for waiting on standard error. */
export function retryWhileNotReady<T>({ wait = 0 }: MemberWaitFlags, work: () => Promise<T>): Promise<T> {
  let lastPrintedReason = ''
  const onFailedAttempt = ({ error }: RetryContext): void => {
    if (!(error instanceof NotReadyError)) throw error
    if (wait === 0)
      throw new RequestFailed(`${error.message}\nmuster: with --wait 2m this command waits for that by itself`)
    // Reasons that differ only in a number of seconds are printed once.
    const reason = error.message.replaceAll(/\d+ s\b/g, '')
    if (reason !== lastPrintedReason) printNotice(`waiting: ${error.message}`)
    lastPrintedReason = reason
  }
  const retryOptions = {
    retries: Number.POSITIVE_INFINITY,
    factor: 1,
    minTimeout: RETRY_INTERVAL_MS,
    maxRetryTime: wait,
  }
  return pRetry(() => work(), { ...retryOptions, onFailedAttempt }).catch((error: unknown) => {
    throw error instanceof NotReadyError ? new RequestFailed(`gave up waiting: ${error.message}`) : error
  })
}
