/**
 * Runs a registration agent's process, from the first registration to the exit status.
 *
 * `register.ts` and `registrator.ts` supply the services. The supervisor runs the program, if there is one. The client is `lean`: it closes
 * spare connections, because a cluster may have thousands of agents.
 */

import process from 'node:process'
import { isatty } from 'node:tty'
import type { AgentLog } from '../../../src/agents/log.ts'
import { Agent, STORE_REQUESTS_MAX } from '../../../src/agents/register/agent.ts'
import { createKeyStore, requestTimeoutMs } from '../../../src/agents/register/client-store.ts'
import type { KeyStore } from '../../../src/agents/register/ports.ts'
import { agentListing, serviceVariables } from '../../../src/agents/supervisor/agent-listing.ts'
import { cannotSignalMessage } from '../../../src/agents/supervisor/program.ts'
import { forwardQuitSignal } from '../../../src/agents/supervisor/quit-signal.ts'
import { Supervisor } from '../../../src/agents/supervisor/supervisor.ts'
import type { ServiceInstance } from '../../../src/catalog/record.ts'
import type { RegistrationSettingsWithTtl } from '../../../src/catalog/settings.ts'
import { MusterClient } from '../../../src/client/client.ts'
import type { ClientOptions } from '../../../src/client/options.ts'
import { unitHasSignalledAll } from '../../../src/platform/supervisor/systemd-unit.ts'
import type { CommandLog } from '../cli/log.ts'
import { FORWARDED_SIGNALS, SignalHandlers, STOP_SIGNALS, warnAboutSystemdKillMode } from '../programs/signals.ts'
import type { AgentFlags } from './agent-flags.ts'
import { openStatusInterfaces } from './agent-status-interfaces.ts'

/** Supplies the services that an agent registers. */
export interface AgentServiceSource {
  /** Starts registering. Resolves once all currently existing services have been passed to the agent. */
  start(): Promise<void>
  /** Called on SIGHUP. If undefined, the signal is left to the supervised program. */
  readonly reload: (() => void) | undefined
  /** Rescans the services. Called on SIGUSR1, in addition to the agent's own resync. */
  resync(): void
  /** Stops following changes. Called before any registration is removed. */
  end(): Promise<void>
  /** Releases any claim that excluded other agents. Called after all registrations were removed. */
  release(): Promise<void>
}

/** The objects that an `AgentServiceSource` is created with. */
export interface AgentSourceContext {
  readonly agent: Agent
  readonly store: KeyStore
  readonly log: AgentLog
  /** Aborted when the process shuts down. */
  readonly signal: AbortSignal
}

interface RegisteredProgram {
  readonly argv: readonly string[]
  readonly instances: readonly ServiceInstance[]
  readonly lingerMs: number
}

export interface RunAgentOptions {
  readonly log: CommandLog
  readonly flags: AgentFlags
  readonly settings: RegistrationSettingsWithTtl
  readonly connection: ClientOptions
  readonly createSource: (context: AgentSourceContext) => AgentServiceSource
  readonly program?: RegisteredProgram | undefined
  /** An instance that an earlier agent left healthy stays healthy until a check fails. */
  readonly restoresHealthAtStart?: boolean
}

/** Runs until a stop signal arrives or the program exits. Returns the exit status. @throws any error from startup. */
export async function runAgent({
  log,
  flags,
  settings,
  connection,
  createSource,
  program,
  restoresHealthAtStart = false,
}: RunAgentOptions): Promise<number> {
  await using client = new MusterClient({
    ...connection,
    logger: log,
    connectionsMax: 2 * STORE_REQUESTS_MAX,
    lean: true,
  })
  // During shutdown, a hanging member must leave enough time to deregister at another member.
  const store = createKeyStore(client, (): number =>
    requestTimeoutMs(agent.isRemovingAddresses ? flags.shutdownTimeout / 2 : settings.refreshMs),
  )
  const checksFirst = flags.once === true
  const follow = checksFirst ? undefined : client.followTogether.bind(client)
  const agent = new Agent({
    store,
    settings,
    log,
    followDirectories: follow,
    shutdownMs: flags.shutdownTimeout,
    waitsForFirstCheck: checksFirst,
    inheritsHealth: restoresHealthAtStart,
  })
  const shutdown = new AbortController()
  const source = createSource({ agent, store, log, signal: shutdown.signal })
  const supervisor =
    program &&
    new Supervisor({
      program,
      signalErrorMessage: cannotSignalMessage,
      listing: agentListing(agent, flags.deregisterOnExit),
      settings: { lingerMs: program.lingerMs, unlistTimeoutMs: flags.shutdownTimeout },
    })
  using signals = new SignalHandlers()
  await using statusInterfaces = new AsyncDisposableStack()
  const exitStatus = Promise.withResolvers<number>()
  if (supervisor === undefined) {
    signals.on([...STOP_SIGNALS, 'SIGQUIT'], () => exitStatus.resolve(0))
    signals.on(['SIGUSR1'], () => resync(agent, source))
    signals.on(['SIGUSR2'], () => log.info({ instances: agent.status }, 'state'))
    signals.on(['SIGHUP'], () => log.info({}, 'nothing to read again'))
  } else {
    exitStatus.resolve(supervisor.done)
    forwardSignals(signals, supervisor)
    if (flags.deregisterOnExit) signals.on(['SIGQUIT'], () => void forwardQuitSignal(supervisor, agent))
    warnAboutSystemdKillMode(log)
  }
  let shouldDeregister = flags.deregisterOnExit
  try {
    const socketPath = await openStatusInterfaces(statusInterfaces, flags, agent, supervisor, log)
    if (supervisor !== undefined) {
      supervisor.env = { ...process.env, ...serviceVariables(program?.instances ?? [], socketPath) }
      await supervisor.start()
      if (!supervisor.isRunning) return await supervisor.done
    }
    if (source.reload !== undefined) signals.on(['SIGHUP'], source.reload)
    const earlyStatus = await Promise.race([exitStatus.promise, source.start()])
    if (flags.once !== true || earlyStatus !== undefined) return await exitStatus.promise
    await Promise.race([agent.untilStored(), exitStatus.promise])
    shouldDeregister = false
    const criticalInstances = agent.status.filter(({ status }) => status === 'critical')
    for (const { name, id, reason } of criticalInstances)
      log.error({ name, id, reason }, 'not listed: its check does not pass')
    return criticalInstances.length === 0 ? 0 : 1
  } finally {
    shutdown.abort(new Error('told to end'))
    // Run every cleanup step even if one fails. Anything left open would keep the process alive.
    for (const end of [
      () => source.end(),
      () => supervisor?.stop() ?? agent.close(shouldDeregister),
      () => source.release(),
    ])
      await end().catch((error: unknown) => log.error({ err: error }, 'could not end in order'))
  }
}

function resync(agent: Agent, source: AgentServiceSource): void {
  agent.resync()
  source.resync()
}

/** The program receives the same signal that stops the agent. */
function forwardSignals(signals: SignalHandlers, supervisor: Supervisor): void {
  signals.on(FORWARDED_SIGNALS, (signal) => supervisor.forwardSignal(signal))
  signals.on(STOP_SIGNALS, (signal) => {
    if (supervisor.shutdownSignal.aborted) supervisor.forceStop(signal)
    else
      void supervisor.stop({ signal, isAlreadySignalled: (signal === 'SIGINT' && isatty(0)) || unitHasSignalledAll() })
  })
}
