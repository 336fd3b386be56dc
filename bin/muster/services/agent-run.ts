/**
 * The life of an agent's process, whatever feeds it: from its first announcement to its exit status.
 *
 * Which services there are is up to `register.ts` and `registrator.ts`. A program is left to the supervisor.
 */

import process from 'node:process'
import { isatty } from 'node:tty'
import type { AgentLog } from '../../../src/agents/log.ts'
import { Agent, STORE_REQUESTS_MAX } from '../../../src/agents/register/agent.ts'
import { clientStore, requestTimeoutMs } from '../../../src/agents/register/client-store.ts'
import type { KeyStore } from '../../../src/agents/register/ports.ts'
import { agentListing, serviceVariables } from '../../../src/agents/supervisor/agent-listing.ts'
import { cannotSignalMessage } from '../../../src/agents/supervisor/program.ts'
import { forwardQuitSignal } from '../../../src/agents/supervisor/quit-signal.ts'
import { Supervisor } from '../../../src/agents/supervisor/supervisor.ts'
import type { ServiceInstance } from '../../../src/catalog/record.ts'
import type { AnnounceSettings } from '../../../src/catalog/settings.ts'
import { MusterClient } from '../../../src/client/client.ts'
import type { ClientOptions } from '../../../src/client/options.ts'
import { unitHasSignalledAll } from '../../../src/platform/supervisor/systemd-unit.ts'
import type { CommandLog } from '../cli/log.ts'
import { ENDING, PASSED_ON, Signals, warnOfKillMode } from '../programs/signals.ts'
import type { AgentFlags } from './agent-flags.ts'
import { openReports } from './agent-reports.ts'

/** What an agent's services come from. */
export interface Feed {
  /** Begins to announce; resolves when everything that is there now has been taken up. */
  begin(): Promise<void>
  /** SIGHUP; undefined: the signal is the command's. */
  readonly reload: (() => void) | undefined
  /** Looks again, beside what the agent does itself for SIGUSR1. */
  resync(): void
  /** Follows no more; called before anything is removed. */
  end(): Promise<void>
  /** Gives up what kept others off; called after everything was removed. */
  release(): Promise<void>
}

/** What a feed is given. */
export interface AgentParts {
  readonly agent: Agent
  readonly store: KeyStore
  readonly log: AgentLog
  /** Aborted when the process is told to end. */
  readonly signal: AbortSignal
}

interface RegisteredProgram {
  readonly argv: readonly string[]
  readonly instances: readonly ServiceInstance[]
  readonly lingerMs: number
}

export interface AgentRun {
  readonly log: CommandLog
  readonly flags: AgentFlags
  readonly settings: AnnounceSettings
  readonly connection: ClientOptions
  readonly feed: (parts: AgentParts) => Feed
  readonly program?: RegisteredProgram | undefined
  /** What an earlier agent left as well stays so until a check says otherwise. */
  readonly takesOver?: boolean
}

/** Runs until it is told to end, or its command ends; the exit status. @throws what beginning throws. */
export async function runAgent({
  log,
  flags,
  settings,
  connection,
  feed,
  program,
  takesOver = false,
}: AgentRun): Promise<number> {
  await using client = new MusterClient({
    ...connection,
    logger: log,
    connectionsMax: 2 * STORE_REQUESTS_MAX,
    lean: true,
  })
  // A member that hangs must leave time to deregister at another.
  const store = clientStore(client, (): number =>
    requestTimeoutMs(agent.isRemovingAddresses ? flags.shutdownTimeout / 2 : settings.refreshMs),
  )
  const looksFirst = flags.once === true
  const follow = looksFirst ? undefined : client.followTogether.bind(client)
  const agent = new Agent({
    store,
    settings,
    log,
    follow,
    shutdownMs: flags.shutdownTimeout,
    checksFirst: looksFirst,
    takesOver,
  })
  const over = new AbortController()
  const source = feed({ agent, store, log, signal: over.signal })
  const supervisor =
    program &&
    new Supervisor({
      program,
      signalErrorMessage: cannotSignalMessage,
      listing: agentListing(agent, flags.deregisterOnExit),
      settings: { lingerMs: program.lingerMs, unlistMs: flags.shutdownTimeout },
    })
  using signals = new Signals()
  await using reports = new AsyncDisposableStack()
  const ended = Promise.withResolvers<number>()
  if (supervisor === undefined) {
    signals.on([...ENDING, 'SIGQUIT'], () => ended.resolve(0))
    signals.on(['SIGUSR1'], () => resync(agent, source))
    signals.on(['SIGUSR2'], () => log.info({ instances: agent.status }, 'state'))
    signals.on(['SIGHUP'], () => log.info({}, 'nothing to read again'))
  } else {
    ended.resolve(supervisor.done)
    passSignals(signals, supervisor)
    if (flags.deregisterOnExit) signals.on(['SIGQUIT'], () => void forwardQuitSignal(supervisor, agent))
    warnOfKillMode(log)
  }
  let removes = flags.deregisterOnExit
  try {
    const socketPath = await openReports(reports, flags, agent, supervisor, log)
    if (supervisor !== undefined) {
      supervisor.env = { ...process.env, ...serviceVariables(program?.instances ?? [], socketPath) }
      await supervisor.start()
      if (!supervisor.isRunning) return await supervisor.done
    }
    if (source.reload !== undefined) signals.on(['SIGHUP'], source.reload)
    const early = await Promise.race([ended.promise, source.begin()])
    if (flags.once !== true || early !== undefined) return await ended.promise
    await Promise.race([agent.settled(), ended.promise])
    removes = false
    const unlisted = agent.status.filter(({ status }) => status === 'critical')
    for (const { name, id, reason } of unlisted) log.error({ name, id, reason }, 'not listed: its check does not pass')
    return unlisted.length === 0 ? 0 : 1
  } finally {
    over.abort(new Error('told to end'))
    // Each gets its turn, whatever became of the others: what stays open would keep the process.
    for (const end of [() => source.end(), () => supervisor?.stop() ?? agent.close(removes), () => source.release()])
      await end().catch((error: unknown) => log.error({ err: error }, 'could not end in order'))
  }
}

function resync(agent: Agent, source: Feed): void {
  agent.resync()
  source.resync()
}

/** The program gets the very signal that stops the agent. */
function passSignals(signals: Signals, supervisor: Supervisor): void {
  signals.on(PASSED_ON, (signal) => supervisor.forwardSignal(signal))
  signals.on(ENDING, (signal) => {
    if (supervisor.ending.aborted) supervisor.force(signal)
    else void supervisor.stop({ signal, isDelivered: (signal === 'SIGINT' && isatty(0)) || unitHasSignalledAll() })
  })
}
