/**
 * `muster lock NAME -- COMMAND…`: runs a command under a cluster-wide lock, so that it runs on only one machine at a time.
 *
 * The lock is implemented in `src/client/coordination/`, and `command-under-lock.ts` runs the command.
 */

import process from 'node:process'
import type { Command } from 'commander'
import { MusterClient } from '../../../src/client/client.ts'
import { acquireLock, type Lock } from '../../../src/client/coordination/lock.ts'
import { ClientError } from '../../../src/client/errors.ts'
import { TIMER_MS_MAX } from '../../../src/platform/sleeper.ts'
import { type ConnectionFlags, resolveClientOptions, wholeSeconds } from '../cli/connection.ts'
import { formatError, printNotice } from '../cli/exit.ts'
import { parseTimeMs } from '../cli/go-values.ts'
import { type ScopeFlags, scopeOption } from '../programs/scope-flag.ts'
import {
  CommandUnderLockRunner,
  LOCK_EXIT,
  LOCK_EXIT_HELP,
  nameToPath,
  reportAcquireFailure,
} from './command-under-lock.ts'

interface LockFlags extends ConnectionFlags, ScopeFlags {
  /** Seconds. */
  readonly ttl: number
  /** Milliseconds. */
  readonly wait?: number
  readonly quiet?: boolean
}

const HELP = `
Whoever asks first gets the lock first. The command finds MUSTER_LOCK_NAME, MUSTER_LOCK_KEY and MUSTER_LOCK_FENCE in its
environment. If the lock is lost, the command gets TERM, and KILL after a tenth of the TTL.

After a machine has slept or a process was paused, a command may run on for a moment although somebody else has the lock.
To be safe, send MUSTER_LOCK_FENCE with each of its writes, and let the receiver refuse numbers lower than the highest
it has seen. The number grows from holder to holder.
${LOCK_EXIT_HELP}

Examples:
  muster lock nightly -- ./backup.sh
  muster lock --wait 0s /jobs/mail -- ./send.sh || echo "somebody else does it"
  muster lock --ttl 60 migrate -- sh -c 'migrate --token $MUSTER_LOCK_FENCE'`

export function addLock(program: Command): void {
  program
    .command('lock')
    .description('run a command while holding a cluster-wide lock')
    .argument('<NAME>', 'name of the lock, a path such as /jobs/mail')
    .argument('<COMMAND...>', 'the command to run, after --')
    .option('--ttl <SECONDS>', 'how long the lock stays taken if this process dies', wholeSeconds(1, 86_400), 10)
    .option('--wait <DURATION>', 'give up after this time; 0s: at once (default: never)', parseTimeMs)
    .option('-q, --quiet', 'print nothing while waiting')
    .addOption(scopeOption())
    .addHelpText('after', HELP)
    .action(async (name: string, command: readonly string[], _options: object, self: Command) => {
      process.exitCode = await run(nameToPath(name), command, self.optsWithGlobals())
    })
}

async function run(path: string, command: readonly string[], flags: LockFlags): Promise<number> {
  using runner = new CommandUnderLockRunner()
  try {
    await using client = new MusterClient(await resolveClientOptions(flags))
    const lock = await acquire(client, path, flags, runner.signal)
    if (lock === undefined) {
      printNotice(`the lock "${path}" could not be had in time`)
      return LOCK_EXIT.timedOut
    }
    const env = { MUSTER_LOCK_NAME: path, MUSTER_LOCK_FENCE: `${lock.fence}`, MUSTER_LOCK_KEY: lock.key }
    const status = await runner.run({ signal: lock.signal, flags, command, env })
    if (status === LOCK_EXIT.lost && lock.signal.aborted) {
      printNotice(`the lock "${path}" was lost, the command was ended: ${formatError(lock.signal.reason)}`)
    }
    await lock.unlock()
    return status
  } catch (error) {
    return reportAcquireFailure(error, 'lock', path)
  }
}

/**
 * Returns undefined on timeout. @throws ClientError if the cluster is unreachable at the start, or the reason of `interrupted` if that
 * aborts.
 */
async function acquire(
  client: MusterClient,
  path: string,
  { ttl, wait, quiet = false }: LockFlags,
  interrupted: AbortSignal,
): Promise<Lock | undefined> {
  const timeout = new AbortController()
  const timer =
    wait === undefined || wait === 0 ? undefined : setTimeout(() => timeout.abort(), Math.min(wait, TIMER_MS_MAX))
  const signal = AbortSignal.any([interrupted, timeout.signal])
  let hasWaited = false
  const onWait = (holder: string): void => {
    if (!hasWaited && !quiet)
      printNotice(`the lock "${path}" is held by ${holder || 'somebody'}${wait === 0 ? '' : ': waiting'}`)
    hasWaited = true
    if (wait === 0) timeout.abort()
  }
  try {
    for (;;) {
      try {
        return await acquireLock(client, path, { ttl, signal, onWait })
      } catch (error) {
        if (timeout.signal.aborted && !interrupted.aborted) return undefined
        // Once waiting has begun, keep retrying through an outage of the cluster.
        if (!hasWaited || !(error instanceof ClientError) || !error.retriable) throw error
      }
    }
  } finally {
    clearTimeout(timer)
  }
}
