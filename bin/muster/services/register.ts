/**
 * `muster register`: registers one service of this machine, or all services in a file, and optionally runs a command.
 *
 * This file has the flags. `agent-run.ts` runs the agent, or `../programs/pipeline.ts` if there is a command.
 * `src/agents/register/` writes the registrations.
 */

import process from 'node:process'
import type { Command } from 'commander'
import { listCheckForms } from '../../../src/agents/register/checks/kinds.ts'
import { registerPermanently } from '../../../src/agents/register/permanent.ts'
import { resolveService, type Service } from '../../../src/agents/register/service.ts'
import { readServices } from '../../../src/agents/register/services-file.ts'
import { registrationKeysOf } from '../../../src/catalog/layouts/keys.ts'
import type { RegistrationSettingsWithTtl } from '../../../src/catalog/settings.ts'
import { MusterClient } from '../../../src/client/client.ts'
import { printable } from '../../../src/platform/printable.ts'
import { withArgumentRules } from '../cli/arguments.ts'
import { resolveClientOptions } from '../cli/connection.ts'
import { parseTimeUpToDayMs } from '../cli/go-values.ts'
import { type CommandLog, withLog } from '../cli/log.ts'
import { print, printNames } from '../cli/output.ts'
import type { Pipeline } from '../programs/pipeline.ts'
import { type ScopeFlags, scopeOption } from '../programs/scope-flag.ts'
import { type AgentFlags, addAgentOptions, registrationSettingsOf } from './agent-flags.ts'
import { AGENT_CONNECTION, type AgentServiceSource, type AgentSourceContext, runAgent } from './agent-run.ts'
import { addCheckOptions, type CheckFlags, checkOptionsOf } from './check-flags.ts'
import { FileServices } from './file-services.ts'
import { addInstanceOptions, type InstanceFlags, serviceOptionsOf } from './instance-flags.ts'

interface RegisterFlags extends AgentFlags, CheckFlags, InstanceFlags, ScopeFlags {
  readonly permanent?: boolean
  readonly file?: string
  readonly linger: number
}

/** Flags that describe a single service. With `--file`, the file sets these for each service. */
const SINGLE_SERVICE_FLAGS = [
  'port',
  'host',
  'ip',
  'id',
  'proto',
  'tag',
  'tags',
  'attr',
  'weight',
  'priority',
  'check',
  'checkInterval',
  'checkTimeout',
  'rise',
  'fall',
  'initialStatus',
  'deregisterAfter',
] as const

const HELP = `
With a COMMAND, the address is removed from the store before the command is stopped, and the exit status is that of
the command. TERM and INT stop both. QUIT removes the address, and is then passed on. Other signals are passed on at
once, but with --file, HUP reads the file again.
Without a COMMAND, HUP reads --file again, USR1 compares with the store, and USR2 logs the status.

CHECK is ${listCheckForms()}.
With --check-server-name, --check-ca or --check-skip-verify, /path and grpc are checked over TLS.

To give the program its configuration too: muster run
To take the service out of use without stopping it: muster drain NAME

Examples:
  muster register web --port 8080 --check /health -- node server.js
  muster register db --port 5432 --host 10.0.0.7 --tags primary,eu --check tcp
  muster register db --port 5432 --host db.example.com --permanent
  muster register --file services.yaml
  muster register web --port 8080 --layout registrator,skydns2 --domain cluster.local`

export function addRegister(program: Command): void {
  const command = program
    .command('register')
    .description('register a service of this machine while it is healthy')
    .argument('[NAME]', 'name of the service')
    .argument('[COMMAND...]', 'program to run and register; after --')
  addCheckOptions(addInstanceOptions(command))
    .option('--permanent', 'register without a TTL and exit; muster deregister removes it')
    .option('--file <FILE>', 'register the services in this file: YAML, TOML or JSON')
    .option(
      '--linger <DURATION>',
      'how long to wait between removing the address and stopping the command',
      parseTimeUpToDayMs,
      0,
    )
    .addOption(scopeOption())
  withArgumentRules(addAgentOptions(command), { allowsDashArguments: false })
    .addHelpText('after', HELP)
    .action(async (name: string | undefined, commandArgs: readonly string[], _options: object, self: Command) => {
      const flags: RegisterFlags = self.optsWithGlobals()
      if (flags.file === undefined && (name === undefined || flags.port === undefined)) {
        self.error('error: expected a NAME with --port, or --file')
      }
      const singleServiceFlag = SINGLE_SERVICE_FLAGS.find((flag) => flags[flag] !== undefined)
      if (flags.file !== undefined && singleServiceFlag !== undefined) {
        const option = self.options.find((one) => one.attributeName() === singleServiceFlag)
        self.error(`error: ${option?.long} does not apply to --file: set it in the file`)
      }
      const oneShotFlag = (['once', 'permanent'] as const).find((flag) => flags[flag] === true)
      if (oneShotFlag !== undefined && (commandArgs.length > 0 || (flags.file !== undefined && name !== undefined)))
        self.error(`error: --${oneShotFlag} cannot run a COMMAND`)
      if (flags.permanent === true && (flags.ttl ?? flags.once) !== undefined)
        self.error('error: --permanent has no TTL: leave out --ttl and --once')
      process.exitCode = await withLog(flags, (log) => run(name ?? '', commandArgs, flags, log))
    })
}

async function run(
  name: string,
  commandArgs: readonly string[],
  flags: RegisterFlags,
  log: CommandLog,
): Promise<number> {
  const settings = { ...registrationSettingsOf(flags), ...(flags.permanent === true && { ttl: 0 }) }
  const { file } = flags
  const check = checkOptionsOf(flags)
  const command = file === undefined || name === '' ? commandArgs : [name, ...commandArgs]
  const read = (): Promise<readonly Service[]> =>
    file === undefined
      ? Promise.resolve([resolveService(serviceOptionsOf(name, flags, check), settings.ttl, flags.hostname)])
      : readServices(file, settings.ttl, flags.hostname, flags)
  // Report configuration errors before anything is started.
  const services = await read()
  if (flags.dryRun === true) {
    printKeys(services, settings)
    return 0
  }
  if (flags.permanent === true) {
    await using client = new MusterClient(await resolveClientOptions(flags))
    await registerPermanently(client, services, settings)
    for (const { instance } of services) print(`${printable(instance.id)}: registered`)
    return 0
  }
  const connection = await resolveClientOptions(flags)
  const reread = file === undefined ? undefined : read
  if (command.length === 0)
    return runAgent({
      log,
      flags,
      settings,
      connection,
      createSource: (context) => fileSource(context, services, reread),
    })
  // Loaded only now, because an agent without a command should stay small.
  const { runPipeline } = await import('../programs/pipeline.ts')
  const { ProgramRegistration } = await import('../programs/registration-part.ts')
  const pipeline: Pipeline = {
    argv: command,
    flags,
    lifecycle: { lingerMs: flags.linger, unlistTimeoutMs: flags.shutdownTimeout },
    registration: (context) => new ProgramRegistration({ ...context, flags, settings, services, reread }),
    connection: { ...connection, ...AGENT_CONNECTION },
  }
  return runPipeline(pipeline, log)
}

/** @param read Rereads the services file. Undefined if there is no file. */
function fileSource(
  { agent, log }: AgentSourceContext,
  services: readonly Service[],
  read: (() => Promise<readonly Service[]>) | undefined,
): AgentServiceSource {
  const fileServices = new FileServices(agent, log)
  return {
    start: async () => fileServices.replace(services),
    reload: read === undefined ? undefined : () => void fileServices.reload(read),
    resync: () => {},
    end: async () => fileServices.end(),
    release: async () => {},
  }
}

/** Prints the path, TTL and value of every key, in the order in which they would be written. */
export function printKeys(services: readonly Service[], settings: RegistrationSettingsWithTtl): void {
  for (const { instance, exposedPort } of services) {
    for (const { path, value, kind } of registrationKeysOf(instance, settings.layouts, { ...settings, exposedPort })) {
      const ttl = kind === 'permanent' || kind === 'inDirectory' || settings.ttl === 0 ? '' : ` ttl=${settings.ttl}`
      printNames([`${path}${ttl}${value === '' ? '' : ` ${value}`}`])
    }
  }
}
