/**
 * `muster registrator`: registers the services of this machine's containers. It accepts the original registrator's flags and URIs.
 *
 * This file has the flags and the wiring. `src/agents/registrator/` follows the containers, and `agent-run.ts` runs the agent.
 */

import { hostname } from 'node:os'
import process from 'node:process'
import { type Command, InvalidArgumentError } from 'commander'
import { SILENT_LOG } from '../../../src/agents/log.ts'
import { parseCheckText } from '../../../src/agents/register/checks/kinds.ts'
import {
  type AddressFilter,
  hasAddressFilter,
  ownAddress,
  ownIpv6Address,
} from '../../../src/agents/register/own-address.ts'
import type { Service } from '../../../src/agents/register/service.ts'
import { readServices } from '../../../src/agents/register/services-file.ts'
import { ContainerWatcher } from '../../../src/agents/registrator/container-watcher.ts'
import type { ContainerEngine } from '../../../src/agents/registrator/engine.ts'
import { InvalidResponseError } from '../../../src/agents/registrator/engine-json.ts'
import { HostLock } from '../../../src/agents/registrator/host-lock.ts'
import { inspectContainer } from '../../../src/agents/registrator/inspect.ts'
import type { ContainerRules } from '../../../src/agents/registrator/metadata.ts'
import { parseRegistry, type RegistryUri } from '../../../src/agents/registrator/registry-uri.ts'
import { removeStale } from '../../../src/agents/registrator/stale-entries.ts'
import { RegisterError } from '../../../src/catalog/errors.ts'
import { parseAddress } from '../../../src/catalog/names.ts'
import type { RegistrationSettingsWithTtl } from '../../../src/catalog/settings.ts'
import type { ClientOptions } from '../../../src/client/options.ts'
import { parseSwitch } from '../../../src/server/config/switch.ts'
import { resolveClientOptions } from '../cli/connection.ts'
import { printNotice } from '../cli/exit.ts'
import { allowTimeUnit, parseGoInteger, parseTimeUpToDayMs } from '../cli/go-values.ts'
import { type CommandLog, withLog } from '../cli/log.ts'
import { type AgentFlags, addAgentOptions, RESYNC_S_DEFAULT, registrationSettingsOf } from './agent-flags.ts'
import { type AgentServiceSource, type AgentSourceContext, runAgent } from './agent-run.ts'
import { createContainerEngine, type EngineFlags } from './engine-flags.ts'
import { FileServices } from './file-services.ts'
import { printKeys } from './register.ts'
import { safeTtls } from './registrator-ttls.ts'

interface RegistratorFlags extends AgentFlags, EngineFlags {
  readonly ip?: string
  readonly internal?: boolean
  readonly explicit?: boolean
  readonly useIpFromLabel?: string
  readonly tags?: string
  readonly deregister: 'always' | 'on-success'
  readonly cleanup: boolean
  readonly initialStatus: 'passing' | 'critical'
  readonly envAttrs?: ContainerRules['envAttrs']
  readonly checkDefault?: string
  readonly allowCmdChecks?: boolean
  /** Milliseconds. */
  readonly deregisterAfter?: number
  readonly file?: string
}

const HELP = `
REGISTRY is etcd://HOST:PORT,HOST:PORT/PREFIX, etcds://… for TLS, or skydns2://HOST:PORT/DOMAIN. Without a PREFIX,
services are stored at the root. Instead of REGISTRY you can give --endpoints, --prefix and --layout.

Labels or environment variables of a container describe its services: SERVICE_NAME, SERVICE_ID, SERVICE_TAGS,
SERVICE_IGNORE, and SERVICE_<PORT>_<KEY> for one port. Checks are SERVICE_CHECK_HTTP, _HTTPS, _TCP and
_CMD, with _INTERVAL, _TIMEOUT, _RISE, _FALL, _INITIAL_STATUS and _DEREGISTER_AFTER. HTTP checks take
_HTTP_METHOD, _HEADERS, _USER, _STATUS, _TLS_SERVER_NAME, _TLS_CA and _TLS_SKIP_VERIFY. With no check set, the image's
HEALTHCHECK is used, then --check-default.

Any other label SERVICE_<KEY> becomes a public attribute. A variable does so only if --env-attrs names it.

Signals: TERM and INT exit and leave the entries to their TTL, so that a restart removes nobody. HUP reads --file
again, USR1 compares with the containers and the store, and USR2 logs the status.

Examples:
  muster registrator etcd://10.0.0.1:2379,10.0.0.2:2379/services
  muster registrator -ip 10.0.0.5 -internal -ttl 60 -ttl-refresh 20 etcd://10.0.0.1:2379/services
  muster registrator --podman --endpoints https://10.0.0.1:2379 --cacert ca.pem`

export function addRegistrator(program: Command): void {
  const command = program
    .command('registrator')
    .description("register the services of this machine's containers")
    .argument('[REGISTRY]', 'etcd://HOST:PORT/PREFIX, etcds://…, skydns2://HOST:PORT/DOMAIN')
    .option(
      '--ip <ADDRESS>',
      'address of published ports (default: the one they are bound to, or that of this machine)',
    )
    .option('--internal', "register the containers' own addresses and ports instead of the published ones")
    .option('--explicit', 'register only containers with a SERVICE_NAME')
    .option('--useIpFromLabel <LABEL>', 'take the address from this label of the container')
    .option('--tags <TAGS>', 'tags for every service, separated by commas')
    .option(
      '--deregister <WHEN>',
      'when to remove a stopped container: always, or on-success, which keeps failed ones as critical',
      parseDeregisterMode,
      'always',
    )
    .option('--cleanup [BOOL]', 'remove stale entries of this host', parseBooleanFlag, true)
    .option('--deregister-on-exit', 'remove all entries on exit instead of leaving them to their TTL')
    .option('--retry-attempts <N>', 'accepted without effect: it never stops trying')
    .option('--retry-interval <MS>', 'accepted without effect: pauses grow from 100 ms to 5 s')
    .option('--docker <SOCKET>', "Docker's socket (default: DOCKER_HOST, /var/run/docker.sock, /tmp/docker.sock)")
    .option('--podman [SOCKET]', 'follow Podman instead (default: /run/podman/podman.sock)')
    .option(
      '--initial-status <STATUS>',
      'status while a HEALTHCHECK has no result, or a check cannot be run: passing or critical',
      parseInitialStatus,
      'critical',
    )
    .option(
      '--env-attrs <VARIABLES>',
      'variables of containers to publish as attributes, as in SERVICE_REGION,SERVICE_VERSION; or all (default: none)',
      parseEnvAttrs,
    )
    .option('--check-default <CHECK>', 'check for services that have none: tcp, grpc or /path')
    .option(
      '--deregister-after <DURATION>',
      'remove the record of a service after it was critical for this long, unless its check says otherwise',
      parseTimeUpToDayMs,
    )
    .option('--file <FILE>', 'register the services in this file too: YAML, TOML or JSON')
    .option('--allow-cmd-checks', 'run the commands that containers give in SERVICE_CHECK_CMD, on this machine')
  addAgentOptions(command, allowTimeUnit(parseGoInteger))
    .addHelpText('after', HELP)
    .action(async (registry: string | undefined, _options: object, self: Command) => {
      const flags = self.optsWithGlobals<RegistratorFlags>()
      process.exitCode = await withLog(flags, (log) => run(registry, flags, log))
    })
}

async function run(registryText: string | undefined, givenFlags: RegistratorFlags, log: CommandLog): Promise<number> {
  const registry = registryText === undefined ? undefined : parseRegistry(registryText)
  const { warnings: ttlWarnings, ...ttlSettings } = safeTtls(givenFlags, RESYNC_S_DEFAULT)
  const notes = [...ttlWarnings]
  const flags = { ...givenFlags, ...ttlSettings, deregisterOnExit: givenFlags.deregisterOnExit === true }
  const settings = registrationSettingsOf(flags, locationOf(registry))
  const engine = createContainerEngine(flags)
  const rules = rulesOf(flags)
  if (rules.ip !== (flags.ip ?? ''))
    notes.push(`-ip ${flags.ip} has a port, but each service has its own port: using ${rules.ip}`)
  // Report configuration errors before anything is started.
  const read = (): Promise<readonly Service[]> => readFileServices(flags.file, rules, settings, flags)
  const services = await read()
  if (flags.dryRun === true) {
    for (const note of notes) printNotice(note)
    return await dryRun(engine, rules, services, settings)
  }
  return runAgent({
    log,
    flags,
    settings,
    connection: await connectionTo(registry, flags),
    createSource: (context) => engineSource(context, { engine, rules, flags, settings, services, read, notes }),
  })
}

function locationOf(registry: RegistryUri | undefined): Parameters<typeof registrationSettingsOf>[1] {
  if (registry === undefined) return {}
  return { layouts: [registry.layout], prefix: registry.prefix, domain: registry.domain }
}

/** Endpoint flags take precedence over the registry URI's servers, and those over environment variables. */
async function connectionTo(registry: RegistryUri | undefined, flags: RegistratorFlags): Promise<ClientOptions> {
  const endpointsFlag = flags.endpoints ?? flags.endpoint ?? flags.peers
  if (registry === undefined || registry.endpoints.length === 0 || endpointsFlag !== undefined)
    return resolveClientOptions(flags)
  return resolveClientOptions({ ...flags, endpoints: registry.endpoints.join(',') })
}

/** Reads the services of `--file` and marks them as owned by this registrator. */
async function readFileServices(
  file: string | undefined,
  { hostName, deregisterAfter }: ContainerRules,
  { ttl }: RegistrationSettingsWithTtl,
  addressFilter: AddressFilter,
): Promise<readonly Service[]> {
  const read = file === undefined ? [] : await readServices(file, ttl, hostName, addressFilter)
  return read.map((service) => ({
    ...service,
    instance: { ...service.instance, agent: hostName },
    check: service.check && {
      ...service.check,
      deregisterAfterMs: service.check.deregisterAfterMs ?? (deregisterAfter && deregisterAfter * 1000),
    },
  }))
}

interface EngineSourceOptions {
  readonly engine: ContainerEngine
  readonly rules: ContainerRules
  readonly flags: RegistratorFlags
  readonly settings: RegistrationSettingsWithTtl
  /** The services of `--file`. */
  readonly services: readonly Service[]
  /** Reads the file again. */
  readonly read: () => Promise<readonly Service[]>
  /** Warnings about flag values that were adjusted. */
  readonly notes: readonly string[]
}

function engineSource(
  { agent, store, log, signal }: AgentSourceContext,
  options: EngineSourceOptions,
): AgentServiceSource {
  const { engine, rules, flags, settings, services, read, notes } = options
  for (const note of notes) log.warn({}, note)
  const { hostName } = rules
  const { prefix, ttl, resyncMs } = settings
  const hostLock = new HostLock({ store, prefix, hostName, ttl, log })
  const fileServices = new FileServices(agent, log)
  let hasCleaned = false
  const removeStaleEntries = async (): Promise<void> => {
    // With the root as prefix, a cleanup reads the whole store, so do it only once. That is enough, because every key that this agent
    // writes has a TTL.
    if (hasCleaned && prefix === '/') return
    try {
      if (!(await hostLock.isOurs(signal))) return
      await removeStale({ store, prefix, hostName, agent, log }, signal)
      hasCleaned = true
    } catch (error) {
      if (!signal.aborted)
        log.warn({ err: error }, 'cannot look for stale entries: trying again at the next comparison')
    }
  }
  const containerWatcher = new ContainerWatcher({
    engine,
    agent,
    rules,
    ttl,
    deregister: flags.deregister,
    relistMs: resyncMs,
    log,
    onListed: flags.cleanup ? removeStaleEntries : async () => {},
  })
  /**
   * The host lock lets only one registrator run per host, and nothing may be registered before it is held. A reload that is requested
   * meanwhile sets the state to `changed`, and runs afterwards.
   */
  let state: 'waiting' | 'changed' | 'begun' = 'waiting'
  const reload = (): void => {
    if (state === 'begun') void fileServices.reload(read)
    else state = 'changed'
  }
  return {
    start: async () => {
      await hostLock.acquire(signal)
      fileServices.replace(services)
      if (state === 'changed') await fileServices.reload(read)
      state = 'begun'
      await containerWatcher.start()
    },
    reload: flags.file === undefined ? undefined : reload,
    resync: () => containerWatcher.relist(),
    end: async () => {
      fileServices.end()
      await containerWatcher.close()
    },
    // Release the lock only after all keys are removed. A successor writes the same values, which would be mistaken for ours and removed.
    release: () => hostLock.close(),
  }
}

function rulesOf(flags: RegistratorFlags): ContainerRules {
  if (flags.ip !== undefined && hasAddressFilter(flags)) {
    throw new RegisterError('MUSTER_REGISTER_BAD_SETTINGS', 'give --ip, or --interface or --subnet, not both')
  }
  return {
    hostName: flags.hostname ?? hostname(),
    // Drop any port from `--ip`, because each service has its own.
    ip: parseAddress(flags.ip ?? '')?.host ?? flags.ip ?? '',
    ownAddress: ownAddress(flags),
    ownIpv6Address: ownIpv6Address(flags),
    internal: flags.internal === true,
    explicit: flags.explicit === true,
    ipLabel: flags.useIpFromLabel ?? '',
    tags: flags.tags ?? '',
    initialStatus: flags.initialStatus,
    envAttrs: flags.envAttrs,
    defaultCheck: flags.checkDefault === undefined ? undefined : parseCheckText(flags.checkDefault),
    deregisterAfter: flags.deregisterAfter === undefined ? undefined : flags.deregisterAfter / 1000,
    allowsCommands: flags.allowCmdChecks === true,
  }
}

async function dryRun(
  engine: ContainerEngine,
  rules: ContainerRules,
  services: readonly Service[],
  settings: RegistrationSettingsWithTtl,
): Promise<number> {
  const { signal } = new AbortController()
  const note = ({ container, err }: { container?: string; err?: Error }, message: string): void =>
    printNotice([container, message, err?.message].filter(Boolean).join(': '))
  const inspectOptions = { rules, ttl: settings.ttl, log: { ...SILENT_LOG, info: note, warn: note } }
  printKeys(services, settings)
  const { containers, itemError } = await engine.list(signal)
  const skippedItems = itemError === undefined ? [] : [`some of the list: ${itemError.message}`]
  for (const [id, isRunning] of containers) {
    try {
      const inspected = isRunning ? await inspectContainer(engine, id, inspectOptions, signal) : undefined
      printKeys(inspected?.services ?? [], settings)
    } catch (error) {
      if (!(error instanceof RegisterError && error.cause instanceof InvalidResponseError)) throw error
      skippedItems.push(`container ${id}: ${error.cause.message}`)
    }
  }
  for (const skipped of skippedItems) printNotice(`left out: ${skipped}`)
  return skippedItems.length === 0 ? 0 : 1
}

function parseDeregisterMode(text: string): 'always' | 'on-success' {
  if (text === 'always' || text === 'on-success') return text
  throw new InvalidArgumentError('Expected always or on-success.')
}

function parseInitialStatus(text: string): 'passing' | 'critical' {
  if (text === 'passing' || text === 'critical') return text
  throw new InvalidArgumentError('Expected passing or critical.')
}

function parseEnvAttrs(text: string): readonly string[] | 'all' {
  if (text === 'all') return text
  const names = text.split(',').map((name) => name.trim())
  if (names.every((name) => /^SERVICE_[^=]+$/.test(name))) return names
  throw new InvalidArgumentError('Expected all, or names that begin with SERVICE_, separated by commas.')
}

function parseBooleanFlag(text: string): boolean {
  const on = parseSwitch(text)
  if (on === undefined) throw new InvalidArgumentError('Expected true or false.')
  return on
}
