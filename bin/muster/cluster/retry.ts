/**
 * `--wait` of the commands on members: asking again while the cluster says "not yet".
 *
 * Owns: the option, how often, what is said meanwhile, giving up. Leaves to others: what "not yet" means (the servers, members).
 */

import type { Command } from 'commander'
import pRetry, { type RetryContext } from 'p-retry'
import { say } from '../cli/exit.ts'
import { timeMs } from '../cli/go-values.ts'
import { AskFailed } from '../etcdctl/failures.ts'

/** Milliseconds between two questions. */
const PAUSE_MS = 1_000

/** The same command will be taken once what the message says has come true. */
export class NotYet extends AskFailed {}

/** What commander makes of the option. */
export interface WaitFlags {
  /** Milliseconds. */
  readonly wait?: number
}

/** Adds the option. */
export function withWait(command: Command): Command {
  return command.option(
    '--wait <DURATION>',
    'if the cluster is not ready, retry for this long, such as 2m (default: no retry)',
    timeMs,
  )
}

/** The result of `work`, which is done again as long as it throws `NotYet` and time is left. Standard error says what it waits for. */
export function retrying<T>({ wait = 0 }: WaitFlags, work: () => Promise<T>): Promise<T> {
  let printed = ''
  const onFailedAttempt = ({ error }: RetryContext): void => {
    if (!(error instanceof NotYet)) throw error
    if (wait === 0)
      throw new AskFailed(`${error.message}\nmuster: with --wait 2m this command waits for that by itself`)
    // A reason that differs by its seconds only is the same.
    const reason = error.message.replaceAll(/\d+ s\b/g, '')
    if (reason !== printed) say(`waiting: ${error.message}`)
    printed = reason
  }
  const pace = { retries: Number.POSITIVE_INFINITY, factor: 1, minTimeout: PAUSE_MS, maxRetryTime: wait }
  return pRetry(() => work(), { ...pace, onFailedAttempt }).catch((error: unknown) => {
    throw error instanceof NotYet ? new AskFailed(`gave up waiting: ${error.message}`) : error
  })
}
