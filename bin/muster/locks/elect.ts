/**
 * `muster elect NAME ID`: joins a leader election. It runs a command while it is the leader, or prints its role whenever that changes.
 *
 * The election is implemented in `src/client/coordination/`, and `command-under-lock.ts` runs the command. `fence` is a fencing token: a
 * number that grows from leader to leader.
 */

import process from 'node:process'
import type { Command } from 'commander'
import { MusterClient } from '../../../src/client/client.ts'
import { Election } from '../../../src/client/coordination/election.ts'
import type { ClientHooks } from '../../../src/client/options.ts'
import { type ConnectionFlags, resolveClientOptions, wholeSeconds } from '../cli/connection.ts'
import { formatError, printNotice } from '../cli/exit.ts'
import { write } from '../cli/output.ts'
import { type ScopeFlags, scopeOption } from '../programs/scope-flag.ts'
import {
  CommandUnderLockRunner,
  LOCK_EXIT,
  LOCK_EXIT_HELP,
  nameToPath,
  reportAcquireFailure,
} from './command-under-lock.ts'

interface ElectFlags extends ConnectionFlags, ScopeFlags {
  /** Seconds. */
  readonly ttl: number
  readonly listen?: boolean
}

const HELP = `
With a COMMAND: runs it while this candidate leads, so on one machine at a time. If the leadership is lost, the command
gets TERM, and KILL after a tenth of the TTL, and the candidate rejoins the election. If the command ends by itself, the candidate
resigns. The command finds MUSTER_ELECT_NAME, MUSTER_ELECT_ID and MUSTER_ELECT_FENCE in its environment. The last one is a
number that grows from leader to leader.

Without a COMMAND: prints a line whenever this candidate's role changes, "follower" or "leader FENCE", until it is stopped.
With --listen: prints a line whenever the leader changes, "ID FENCE", or "-" while nobody leads, without being a candidate.
${LOCK_EXIT_HELP}

Examples:
  muster elect scheduler $(hostname) -- ./scheduler
  muster elect scheduler $(hostname)
  muster elect --listen scheduler`

export function addElect(program: Command): void {
  program
    .command('elect')
    .description('join a leader election, and run a command while leading')
    .argument('<NAME>', 'name of the election, a path such as /jobs/scheduler')
    .argument('[ID]', 'name of this candidate, which others see while it leads')
    .argument('[COMMAND...]', 'the command to run while leading, after --')
    .option('--ttl <SECONDS>', 'how long the others wait if this process dies', wholeSeconds(1, 86_400), 10)
    .option('-l, --listen', 'only print who leads')
    .addOption(scopeOption())
    .addHelpText('after', HELP)
    .action(
      async (name: string, id: string | undefined, command: readonly string[], _options: object, self: Command) => {
        const flags: ElectFlags = self.optsWithGlobals()
        if ((id === undefined) === (flags.listen !== true)) self.error('error: give an ID, or --listen')
        process.exitCode = await run(nameToPath(name), id, command, flags)
      },
    )
}

async function run(
  path: string,
  id: string | undefined,
  command: readonly string[],
  flags: ElectFlags,
): Promise<number> {
  using runner = new CommandUnderLockRunner()
  try {
    await using client = new MusterClient({ ...(await resolveClientOptions(flags)), hooks: outageHooks() })
    const election = new Election(client, path)
    const { signal } = runner
    if (id === undefined) return await printLeaders(election, signal)
    if (command.length === 0) return await printRoles(election, id, flags.ttl, signal)
    return await runWhileLeader(election, id, command, flags, runner)
  } catch (error) {
    return reportAcquireFailure(error, 'election', path)
  }
}

/** Client hooks that print one message when no server responds, and one when a server responds again. An election retries indefinitely. */
function outageHooks(): ClientHooks {
  let isInOutage = false
  return {
    retry: ({ error }) => {
      if (!isInOutage) printNotice(`${formatError(error)}; trying again`)
      isInOutage = true
    },
    request: ({ status }) => {
      if (!isInOutage || status === 0 || status >= 500) return
      isInOutage = false
      printNotice('a server answers again')
    },
  }
}

async function printLeaders(election: Election, signal: AbortSignal): Promise<number> {
  for await (const leader of election.observe({ signal })) {
    write(leader === undefined ? '-\n' : `${leader.value} ${leader.fence}\n`)
  }
  return 0
}

async function printRoles(election: Election, id: string, ttl: number, signal: AbortSignal): Promise<number> {
  for await (const role of election.campaign(id, { ttl, signal })) {
    write(role.state === 'leader' ? `leader ${role.fence}\n` : 'follower\n')
  }
  return 0
}

function runWhileLeader(
  election: Election,
  id: string,
  command: readonly string[],
  flags: ElectFlags,
  runner: CommandUnderLockRunner,
): Promise<number> {
  const work = async ({ signal, fence }: { readonly signal: AbortSignal; readonly fence: number }): Promise<number> => {
    const env = { MUSTER_ELECT_NAME: election.path, MUSTER_ELECT_ID: id, MUSTER_ELECT_FENCE: `${fence}` }
    const status = await runner.run({ signal, flags, command, env })
    if (status === LOCK_EXIT.lost && signal.aborted) {
      printNotice(`no longer the leader of "${election.path}", the command was ended: ${formatError(signal.reason)}`)
    }
    return status
  }
  return election.lead(id, work, { ttl: flags.ttl, signal: runner.signal })
}
