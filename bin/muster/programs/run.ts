/**
 * `muster run`: supervises a program, and connects it to a service registration, its configuration and a rollout group.
 *
 * A rollout group is the instances of a program that get a change one after another. Changes below a "live" path (`--live`) bypass the
 * rollout. The client is `lean`: it closes spare connections, because every service instance has its own client.
 */

import { resolve } from 'node:path'
import process from 'node:process'
import type { Command } from 'commander'
import { resolveService } from '../../../src/agents/register/service.ts'
import { findLivePath } from '../../../src/agents/rollout/versioned-keys.ts'
import { serviceName } from '../../../src/catalog/names.ts'
import { inheritedEnv } from '../../../src/platform/inherited-env.ts'
import { withArgumentRules } from '../cli/arguments.ts'
import { resolveClientOptions } from '../cli/connection.ts'
import { type CommandLog, withLog } from '../cli/log.ts'
import { groupOfService } from '../config/group-name.ts'
import { registrationSettingsOf } from '../services/agent-flags.ts'
import { checkOptionsOf } from '../services/check-flags.ts'
import { serviceOptionsOf } from '../services/instance-flags.ts'
import { CHECK_DEFAULTS, groupOf, healthCheckOf, lifecycleOf } from './group-flags.ts'
import { type Pipeline, runPipeline } from './pipeline.ts'
import { variablesOf } from './program-flags.ts'
import { ProgramRegistration } from './registration-part.ts'
import { addRunOptions, type RunFlags } from './run-flags.ts'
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
      process.exitCode = await withLog(flags, async (log) =>
        runPipeline(await pipelineOf(serviceName(name, {}), argv, flags, log), log),
      )
    },
  )
}

async function pipelineOf(name: string, argv: readonly string[], flags: RunFlags, log: CommandLog): Promise<Pipeline> {
  const { config: prefixes = [`/config/${name}`], live = [], confdir, reloadSignal, minHealthy } = flags
  const groupName = flags.group === false ? undefined : (flags.group ?? groupOfService(name))
  const variables = variablesOf(flags, prefixes)
  const settings = registrationSettingsOf(flags)
  const livePath = findLivePath(prefixes, live)
  if (livePath !== undefined)
    throw new Error(
      `${livePath} waits for no turn, so as variables it would restart all copies at once: use a template and --reload-signal`,
    )
  const reader = confdir === undefined ? undefined : await import('../../../src/agents/run/templates.ts')
  const templates = reader?.readTemplates(confdir as string, live, reloadSignal !== undefined || flags.group === false)
  const service =
    flags.port === undefined
      ? undefined
      : resolveService(serviceOptionsOf(name, flags, portCheckOf(flags)), settings.ttl, flags.hostname)
  // Without a group, nothing would roll back a change that fails the stricter check.
  const learnsHttp = flags.check === undefined && groupName !== undefined
  const check = service === undefined ? healthCheckOf(flags) : service.check && { ...service.check, learnsHttp }
  const group =
    groupName === undefined
      ? undefined
      : groupOf({ ...(service && { name: service.instance.id }), ...flags, group: groupName }, flags.wait)
  const services = service === undefined ? [] : [service]
  keepHeapSmall()
  return {
    argv,
    flags,
    // The default prefix is optional. Many services have no settings, and a prefix that the user did not type cannot be misspelt.
    variables: flags.config === undefined ? { ...variables, optionalPrefixes: prefixes } : variables,
    environmentOf: (keys) => ({ ...environmentOf(keys, flags, log), MUSTER_SERVICE_NAME: name }),
    files: templates && { mode: 'follow', load: () => templates },
    changes: { fileSignal: reloadSignal, restartsOnlyInRollouts: group !== undefined },
    check,
    lifecycle: {
      ...lifecycleOf(flags),
      check: check === undefined ? 'none' : 'always',
      unlistTimeoutMs: flags.shutdownTimeout,
      lingerMs: service === undefined ? 0 : flags.linger,
    },
    group: group && { ...group, limits: { minHealthy, restarts: reloadSignal === undefined }, rollsOutTtlKeys: true },
    registration: (context) =>
      new ProgramRegistration({ ...context, flags, settings, services, isCheckedBySupervisor: true }),
    cacheId: ['run', [groupName, prefixes, confdir && resolve(confdir)]],
    connection: { ...(await resolveClientOptions(flags)), connectionsMax: 1, lean: true },
  }
}

/** Defaults to a TCP check. Without any check, a program would be registered before it listens. */
function portCheckOf(flags: RunFlags): ReturnType<typeof checkOptionsOf> {
  const options = checkOptionsOf(flags.proto === 'udp' ? flags : { check: 'tcp', ...flags })
  return options && { ...CHECK_DEFAULTS, ...options }
}

/** Hides systemd's variables from the program, because this process notifies systemd itself. */
function environmentOf(keys: NodeJS.ProcessEnv, { pristine, dev }: RunFlags, log: CommandLog): NodeJS.ProcessEnv {
  const inherited = pristine === true ? {} : { ...inheritedEnv(), NOTIFY_SOCKET: undefined, WATCHDOG_USEC: undefined }
  if (dev !== true) return { ...inherited, ...keys }
  const names = Object.keys(keys).filter((name) => name in inherited)
  if (names.length > 0) log.info({ names }, 'variables of the shell override these keys')
  return { ...keys, ...inherited }
}
