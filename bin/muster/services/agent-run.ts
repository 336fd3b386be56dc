/**
 * Runs a registration agent's process, from the first registration to the exit status.
 *
 * `register.ts` and `registrator.ts` supply the services. An agent that runs a program is a pipeline instead (`../programs/pipeline.ts`).
 */

import type { FeedSource } from '../../../src/agents/feeds/feed.ts'
import type { AgentLog } from '../../../src/agents/log.ts'
import { Agent, STORE_REQUESTS_MAX } from '../../../src/agents/register/agent.ts'
import { createKeyStore, requestTimeoutMs } from '../../../src/agents/register/client-store.ts'
import type { KeyStore } from '../../../src/agents/register/ports.ts'
import type { RegistrationSettingsWithTtl } from '../../../src/catalog/settings.ts'
import { MusterClient } from '../../../src/client/client.ts'
import type { ClientOptions } from '../../../src/client/options.ts'
import type { CommandLog } from '../cli/log.ts'
import { SignalHandlers, STOP_SIGNALS } from '../programs/signals.ts'
import type { AgentFlags } from './agent-flags.ts'
import { openStatusInterfaces } from './agent-status-interfaces.ts'

/** The client is `lean`: it closes spare connections, because a cluster may have thousands of agents. */
export const AGENT_CONNECTION = { connectionsMax: 2 * STORE_REQUESTS_MAX, lean: true } as const

/** Supplies the services that an agent registers. */
export interface AgentServiceSource {
  /** Starts registering. Resolves once all currently existing services have been passed to the agent. */
  start(): Promise<void>
  /** Called on SIGHUP. */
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

interface AgentOptions {
  readonly log: CommandLog
  readonly flags: AgentFlags
  readonly settings: RegistrationSettingsWithTtl
}

/** @param inheritsHealth An instance that an earlier agent left healthy stays healthy until a check fails. */
export function createAgent(
  {
    client,
    streams,
    flags,
    settings,
    log,
  }: AgentOptions & { readonly client: MusterClient; readonly streams: FeedSource },
  inheritsHealth = false,
): { readonly agent: Agent; readonly store: KeyStore } {
  // During shutdown, a hanging member must leave enough time to deregister at another member.
  const store = createKeyStore(client, (): number =>
    requestTimeoutMs(agent.isRemovingAddresses ? flags.shutdownTimeout / 2 : settings.refreshMs),
  )
  const agent = new Agent({
    ...{ store, settings, log, inheritsHealth },
    followDirectories: flags.once === true ? undefined : streams.followTogether.bind(streams),
    shutdownMs: flags.shutdownTimeout,
    waitsForFirstCheck: flags.once === true,
  })
  return { agent, store }
}

/** Runs until a stop signal arrives. Returns the exit status. @throws any error from startup. */
export async function runAgent(
  options: AgentOptions & {
    readonly connection: ClientOptions
    readonly createSource: (context: AgentSourceContext) => AgentServiceSource
  },
): Promise<number> {
  const { log, flags } = options
  await using client = new MusterClient({ ...options.connection, ...AGENT_CONNECTION, logger: log })
  const { agent, store } = createAgent({ ...options, client, streams: client }, true)
  const shutdown = new AbortController()
  const source = options.createSource({ agent, store, log, signal: shutdown.signal })
  using signals = new SignalHandlers()
  await using statusInterfaces = new AsyncDisposableStack()
  const exitStatus = Promise.withResolvers<number>()
  signals.on([...STOP_SIGNALS, 'SIGQUIT'], () => exitStatus.resolve(0))
  signals.on(['SIGUSR1'], () => {
    agent.resync()
    source.resync()
  })
  signals.on(['SIGUSR2'], () => log.info({ instances: agent.status }, 'state'))
  signals.on(['SIGHUP'], () => log.info({}, 'nothing to read again'))
  let shouldDeregister = flags.deregisterOnExit
  try {
    await openStatusInterfaces(statusInterfaces, flags, agent, undefined, log)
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
    for (const end of [() => source.end(), () => agent.close(shouldDeregister), () => source.release()])
      await end().catch((error: unknown) => log.error({ err: error }, 'could not end in order'))
  }
}
