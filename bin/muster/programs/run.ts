/**
 * `muster run`: supervises a program, and connects it to a service registration, its configuration and a rollout group.
 *
 * A rollout group is the instances of a program that get a change one after another. Changes below a "live" path (`--live`) bypass the
 * rollout. The client is `lean`: it closes spare connections, because every service instance has its own client.
 */

import { resolve } from 'node:path'
import process from 'node:process'
import type { Command } from 'commander'
import { loginName } from '../../../src/agents/login.ts'
import { resolveService } from '../../../src/agents/register/service.ts'
import { DocumentSource } from '../../../src/agents/render/document-source.ts'
import { PathWatcher } from '../../../src/agents/render/follower.ts'
import { findLivePath } from '../../../src/agents/rollout/versioned-keys.ts'
import { ProgramConfiguration } from '../../../src/agents/run/configuration.ts'
import { OwnInstance } from '../../../src/agents/run/own-instance.ts'
import { SharedStream } from '../../../src/agents/run/shared-stream.ts'
import { StoreHealth } from '../../../src/agents/store-health.ts'
import { agentListing, serviceVariables } from '../../../src/agents/supervisor/agent-listing.ts'
import { forwardQuitSignal } from '../../../src/agents/supervisor/quit-signal.ts'
import { Supervisor } from '../../../src/agents/supervisor/supervisor.ts'
import { serviceName } from '../../../src/catalog/names.ts'
import { MusterClient } from '../../../src/client/client.ts'
import { pause } from '../../../src/platform/backoff.ts'
import { findServiceManager } from '../../../src/platform/supervisor/systemd-notify.ts'
import { withArgumentRules } from '../cli/arguments.ts'
import { createStateCache } from '../cli/cache-flag.ts'
import { resolveClientOptions } from '../cli/connection.ts'
import { type CommandLog, withLog } from '../cli/log.ts'
import { groupOfService } from '../config/group-name.ts'
import { registrationSettingsOf } from '../services/agent-flags.ts'
import { openStatusInterfaces } from '../services/agent-status-interfaces.ts'
import { checkOptionsOf } from '../services/check-flags.ts'
import { serviceOptionsOf } from '../services/instance-flags.ts'
import { CHECK_DEFAULTS, healthCheckOf, joinGroup, START_TIMEOUT_MS_DEFAULT } from './group-flags.ts'
import { allowedMissingPrefixes, stopSettingsOf } from './program-flags.ts'
import { addRunOptions, type RunFlags } from './run-flags.ts'
import { FORWARDED_SIGNALS, SignalHandlers, warnAboutSystemdKillMode } from './signals.ts'
import { keepHeapSmall } from './small-heap.ts'

/** These flags describe a service instance, which a worker without a port does not have. */
const FLAGS_NEEDING_PORT = [
  'host',
  'ip',
  'id',
  'proto',
  'tag',
  'tags',
  'attr',
  'weight',
  'priority',
  'interface',
  'subnet',
]

export function addRun(program: Command): void {
  const command = program
    .command('run')
    .description('run, register and configure a service')
    .argument('<NAME>', 'name of the service')
    .argument('<COMMAND...>', 'program to run; after --')
  withArgumentRules(addRunOptions(command), { allowsDashArguments: false }).action(
    async (name: string, argv: readonly string[]) => {
      const flags: RunFlags = command.optsWithGlobals()
      const instanceFlag = flags.port === undefined ? FLAGS_NEEDING_PORT.find((flag) => flag in flags) : undefined
      if (instanceFlag !== undefined) command.error(`error: --${instanceFlag} needs --port`)
      if (flags.reloadSignal !== undefined && flags.confdir === undefined)
        command.error('error: --reload-signal needs --confdir: the variables of a running program cannot change')
      process.exitCode = await withLog(flags, (log) => run(serviceName(name, {}), argv, flags, log))
    },
  )
}

async function run(name: string, argv: readonly string[], flags: RunFlags, log: CommandLog): Promise<number> {
  const { group: groupName = groupOfService(name), config: prefixes = [`/config/${name}`] } = flags
  const { confdir, reloadSignal, minHealthy, wait, upcase } = flags
  const allowedMissing = allowedMissingPrefixes(flags, prefixes)
  // The default prefix is optional. Many services have no settings, and a prefix that the user did not type cannot be misspelt.
  const optional = flags.config === undefined ? prefixes : allowedMissing
  const settings = registrationSettingsOf(flags)
  const livePaths = flags.live ?? []
  const livePath = findLivePath(prefixes, livePaths)
  if (livePath !== undefined)
    throw new Error(
      `${livePath} waits for no turn, so as variables it would restart all copies at once: use a template and --reload-signal`,
    )
  const templates = confdir === undefined ? undefined : await import('../../../src/agents/run/templates.ts')
  const templateDirectory = templates?.readTemplates(confdir as string, livePaths, reloadSignal !== undefined)
  const service =
    flags.port === undefined
      ? undefined
      : resolveService(serviceOptionsOf(name, flags, portCheckOf(flags)), settings.ttl, flags.hostname)

  keepHeapSmall()
  using signals = new SignalHandlers()
  await using stack = new AsyncDisposableStack()
  const connection = await resolveClientOptions(flags)
  const cache = stack.use(
    createStateCache(flags, 'run', [groupName, prefixes, confdir && resolve(confdir)], log, connection),
  )
  const { hooks } = new StoreHealth(log, cache)
  const client = stack.use(new MusterClient({ ...connection, logger: log, hooks, connectionsMax: 1, lean: true }))
  const streams = new SharedStream(client)
  const instance = stack.use(
    new OwnInstance({ client, streams, service, settings, shutdownMs: flags.shutdownTimeout, log }),
  )
  const supervisor = createServiceSupervisor(flags, argv, instance, log)
  stack.defer(async () => void (await supervisor.stop()))
  // Only a second SIGINT kills the program. Wrappers and process groups can deliver SIGTERM twice, but only a person repeats Ctrl-C.
  signals.onStopSignal(supervisor, (signal) => signal === 'SIGINT' && supervisor.forceStop('SIGKILL'))
  signals.on(FORWARDED_SIGNALS, (signal) => supervisor.forwardSignal(signal))
  const socketPath = await openStatusInterfaces(stack, flags, instance.agent, supervisor, log)
  if (service !== undefined) {
    signals.on(['SIGQUIT'], () => void forwardQuitSignal(supervisor, instance.agent))
    warnAboutSystemdKillMode(log)
    instance.registerUnlisted()
  }
  void notifySystemd(supervisor, instance)

  const traffic = () => ({
    isServing: supervisor.isListed && instance.isRoutable,
    minHealthy,
    restarts: reloadSignal === undefined,
  })
  const reloadsUnchecked = (): boolean =>
    reloadSignal !== undefined && !templateDirectory?.resources.some(({ checkCommand }) => checkCommand)
  const groupFlags = service === undefined ? flags : { name: service.instance.id, ...flags }
  const group = joinGroup(groupName, groupFlags, {
    client,
    streams,
    supervisor,
    reloadsWithoutCheck: reloadsUnchecked,
    traffic,
    wait,
    rollsOutTtlKeys: true,
    log,
  })
  stack.defer(() => group.close())
  instance.agent.onStatus = () => group.wake()
  const baseEnv = (): NodeJS.ProcessEnv => ({
    ...inheritedEnv(flags),
    MUSTER_SERVICE_NAME: name,
    ...serviceVariables(instance.agent.status, socketPath),
  })
  const hasLogin = loginName(connection) !== undefined
  const options = {
    supervisor,
    group,
    prefixes,
    optionalPrefixes: optional,
    upcase,
    wait,
    baseEnv,
    reloadSignal,
    hasLogin,
    cache,
    log,
  }
  const programConfig = new ProgramConfiguration(options)
  const source = new DocumentSource(streams, log)
  if (templateDirectory !== undefined)
    await templates?.followTemplates(templateDirectory, source, programConfig, options)
  else {
    const follower = stack.adopt(new PathWatcher(source, log), (one) => one.close())
    await follower.follow(new Set(prefixes))
    programConfig.attach(follower, prefixes)
  }
  const status = await supervisor.done
  if (supervisor.startCount > 0) log.info({ status }, 'the program has exited')
  return status
}

/** Defaults to a TCP check. Without any check, a program would be registered before it listens. */
function portCheckOf(flags: RunFlags): ReturnType<typeof checkOptionsOf> {
  const options = checkOptionsOf(flags.proto === 'udp' ? flags : { check: 'tcp', ...flags })
  return options && { ...CHECK_DEFAULTS, ...options }
}

function createServiceSupervisor(
  flags: RunFlags,
  argv: readonly string[],
  instance: OwnInstance,
  log: CommandLog,
): Supervisor {
  const isWorker = flags.port === undefined
  const check = isWorker ? healthCheckOf(flags) : instance.check
  return new Supervisor({
    program: { argv, hasOwnGroup: true, isService: true, leftoverMs: flags.killTimeout },
    check,
    log,
    listing: agentListing(instance.agent, true, check),
    settings: {
      ...stopSettingsOf(flags),
      check: check === undefined ? 'none' : 'always',
      startTimeoutMs: flags.startTimeout ?? START_TIMEOUT_MS_DEFAULT,
      unlistTimeoutMs: flags.shutdownTimeout,
      lingerMs: isWorker ? 0 : flags.linger,
    },
  })
}

/** Hides systemd's variables from the program, because this process notifies systemd itself. */
function inheritedEnv({ pristine }: RunFlags): NodeJS.ProcessEnv {
  return pristine === true ? {} : { ...process.env, NOTIFY_SOCKET: undefined, WATCHDOG_USEC: undefined }
}

/**
 * Reports readiness to systemd, so that `systemctl restart` returns once this instance is serving again and a deployment can move on to the
 * next.
 */
async function notifySystemd(supervisor: Supervisor, { agent }: OwnInstance): Promise<void> {
  const manager = await findServiceManager(process.env)
  if (manager === undefined) return
  await supervisor.waitUntilListed()
  await Promise.race([
    agent.untilStored().catch(() => {}),
    pause(supervisor.settings.unlistTimeoutMs, supervisor.shutdownSignal),
  ])
  if (!supervisor.shutdownSignal.aborted) manager.notify('READY=1')
}
