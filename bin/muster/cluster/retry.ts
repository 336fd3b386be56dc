/**
 * `--wait` of the commands on members: asking again while the cluster says "not yet".
 *
 * Owns: the option, how often, what is said meanwhile, giving up. Leaves to others: what "not yet" means (the servers, members).
 */
import type { Command } from 'commander'
import { pause } from '../../../src/platform/backoff.ts'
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
export async function retrying<T>({ wait = 0 }: WaitFlags, work: () => Promise<T>): Promise<T> {
  const endMs = performance.now() + wait
  let said = ''
  for (;;) {
    try {
      return await work()
    } catch (error) {
      if (!(error instanceof NotYet)) throw error
      if (wait === 0)
        throw new AskFailed(`${error.message}\nmuster: with --wait 2m this command waits for that by itself`)
      if (performance.now() >= endMs) throw new AskFailed(`gave up waiting: ${error.message}`)
      // A reason that differs by its seconds only is the same.
      const reason = error.message.replaceAll(/\d+ s\b/g, '')
      if (reason !== said) say(`waiting: ${error.message}`)
      said = reason
    }
    await pause(Math.max(0, Math.min(PAUSE_MS, endMs - performance.now())))
  }
}
