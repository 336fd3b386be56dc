/**
 * `muster elect NAME ID`: stands for election, and runs a command while it leads or says when it does.
 *
 * Owns: its flags and its lines. Leaves to others: the election (`src/client/coordination/`), the command's life (held-command).
 */

import process from 'node:process'
import type { Command } from 'commander'
import { MusterClient } from '../../../src/client/client.ts'
import { Election } from '../../../src/client/coordination/election.ts'
import type { ClientHooks } from '../../../src/client/options.ts'
import { type ConnectionFlags, connectionOf, wholeSeconds } from '../cli/connection.ts'
import { failureText, say } from '../cli/exit.ts'
import { write } from '../cli/output.ts'
import { failed, HELD_EXIT, HELD_HELP, pathOf, Waiting } from './held-command.ts'

interface ElectFlags extends ConnectionFlags {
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
${HELD_HELP}

Examples:
  muster elect scheduler $(hostname) -- ./scheduler
  muster elect scheduler $(hostname)
  muster elect --listen scheduler`

/** Adds the command. */
export function addElect(program: Command): void {
  program
    .command('elect')
    .description('join a leader election, and run a command while leading')
    .argument('<NAME>', 'name of the election, a path such as /jobs/scheduler')
    .argument('[ID]', 'name of this candidate, which others see while it leads')
    .argument('[COMMAND...]', 'the command to run while leading, after --')
    .option('--ttl <SECONDS>', 'how long the others wait if this process dies', wholeSeconds(1, 86_400), 10)
    .option('-l, --listen', 'only print who leads')
    .addHelpText('after', HELP)
    .action(
      async (name: string, id: string | undefined, command: readonly string[], _options: object, self: Command) => {
        const flags: ElectFlags = self.optsWithGlobals()
        if ((id === undefined) === (flags.listen !== true)) self.error('error: give an ID, or --listen')
        process.exitCode = await run(pathOf(name), id, command, flags)
      },
    )
}

async function run(
  path: string,
  id: string | undefined,
  command: readonly string[],
  flags: ElectFlags,
): Promise<number> {
  const waiting = new Waiting()
  try {
    await using client = new MusterClient({ ...(await connectionOf(flags)), hooks: outageHooks() })
    const election = new Election(client, path)
    const { signal } = waiting
    if (id === undefined) return await listen(election, signal)
    if (command.length === 0) return await follow(election, id, flags.ttl, signal)
    return await lead(election, id, command, flags.ttl, waiting)
  } catch (error) {
    return failed(error, 'election', path)
  } finally {
    waiting.end()
  }
}

/** Says once that nobody answers, and once that somebody does again: an election waits for that as long as it takes. */
function outageHooks(): ClientHooks {
  let isOut = false
  return {
    retry: ({ error }) => {
      if (!isOut) say(`${failureText(error)}; trying again`)
      isOut = true
    },
    request: ({ status }) => {
      if (!isOut || status === 0 || status >= 500) return
      isOut = false
      say('a server answers again')
    },
  }
}

async function listen(election: Election, signal: AbortSignal): Promise<number> {
  for await (const leader of election.observe({ signal })) {
    write(leader === undefined ? '-\n' : `${leader.value} ${leader.fence}\n`)
  }
  return 0
}

async function follow(election: Election, id: string, ttl: number, signal: AbortSignal): Promise<number> {
  for await (const standing of election.campaign(id, { ttl, signal })) {
    write(standing.state === 'leader' ? `leader ${standing.fence}\n` : 'follower\n')
  }
  return 0
}

function lead(
  election: Election,
  id: string,
  command: readonly string[],
  ttl: number,
  waiting: Waiting,
): Promise<number> {
  const work = async ({ signal, fence }: { readonly signal: AbortSignal; readonly fence: number }): Promise<number> => {
    const env = { MUSTER_ELECT_NAME: election.path, MUSTER_ELECT_ID: id, MUSTER_ELECT_FENCE: `${fence}` }
    const status = await waiting.run({ signal, ttl, command, env })
    if (status === HELD_EXIT.lost && signal.aborted) {
      say(`no longer the leader of "${election.path}", the command was ended: ${failureText(signal.reason)}`)
    }
    return status
  }
  return election.lead(id, work, { ttl, signal: waiting.signal })
}
