/**
 * The one pipeline behind `muster run`, `env`, `render` and `register -- COMMAND`. Each command only turns its flags into a `Pipeline`.
 *
 *     store ─→ [rollout group] ─→ [variables] [files] ─→ supervisor ─→ [registration]
 *
 * The parts in brackets are optional. Only the group needs muster, so everything else works with etcd too.
 */
import process from 'node:process'
import { DocumentSource } from '../../../src/agents/feeds/document-source.ts'
import { PathWatcher } from '../../../src/agents/feeds/follower.ts'
import { FetchedKeys } from '../../../src/agents/feeds/key-source.ts'
import { loginName } from '../../../src/agents/login.ts'
import type { HealthCheck } from '../../../src/agents/register/checks/check.ts'
import { RolloutGroup } from '../../../src/agents/rollout/group.ts'
import { type ChangeRules, ProgramConfiguration, type VariableSettings } from '../../../src/agents/run/configuration.ts'
import { SharedStream } from '../../../src/agents/run/shared-stream.ts'
import { StoreHealth } from '../../../src/agents/store-health.ts'
import { Orphans } from '../../../src/agents/supervisor/orphans.ts'
import { AGENT_VARIABLE, OuterListing } from '../../../src/agents/supervisor/outer-listing.ts'
import { Supervisor } from '../../../src/agents/supervisor/supervisor.ts'
import { MusterClient } from '../../../src/client/client.ts'
import type { ClientOptions } from '../../../src/client/options.ts'
import { inheritedEnv } from '../../../src/platform/inherited-env.ts'
import { type CacheFlags, createStateCache } from '../cli/cache-flag.ts'
import type { CommandLog } from '../cli/log.ts'
import { runtimeFolder } from '../cli/runtime-folder.ts'
import type { FilesPart } from './files-part.ts'
import type { GroupPart } from './group-flags.ts'
import type { ProgramRegistration, RegistrationContext } from './registration-part.ts'
import type { ScopeFlags } from './scope-flag.ts'
import { SignalHandlers } from './signals.ts'
import { notifySystemd } from './systemd.ts'

export interface Pipeline {
  /** Empty if the program runs elsewhere. */
  readonly argv: readonly string[]
  readonly flags: CacheFlags & ScopeFlags
  readonly connection: ClientOptions
  /** Names the file in `--cache-dir`. Undefined if no keys are read. */
  readonly cacheId?: readonly [kind: string, identity: unknown]
  readonly group?: GroupPart | undefined
  readonly variables?: VariableSettings
  /** Builds the program's environment from its variables. Default: ours. */
  readonly environmentOf?: (variables: NodeJS.ProcessEnv) => NodeJS.ProcessEnv
  readonly files?: FilesPart | undefined
  readonly changes?: ChangeRules
  readonly check?: HealthCheck | undefined
  readonly lifecycle: Partial<Supervisor['settings']>
  readonly registration?: (context: RegistrationContext) => ProgramRegistration
}

/** Runs until the program has exited, or a stop signal arrives. @returns the exit status. @throws any error from startup. */
export async function runPipeline(pipeline: Pipeline, log: CommandLog): Promise<number> {
  const { argv, flags, connection, cacheId, variables, files, check, changes } = pipeline
  using signals = new SignalHandlers()
  await using stack = new AsyncDisposableStack()
  const cache = stack.use(cacheId && createStateCache(flags, ...cacheId, log, connection))
  const storeHealth = new StoreHealth(log, cache)
  const client = stack.use(
    new MusterClient({ ...connection, logger: log, ...(cacheId && { hooks: storeHealth.hooks }) }),
  )
  const streams = pipeline.registration && variables ? new SharedStream(client) : client
  const registration = stack.use(pipeline.registration?.({ client, streams, check, log }))
  const orphans = new Orphans(runtimeFolder(), argv, registration?.address)
  const supervisor = createSupervisor(pipeline, registration, orphans, log)
  const limits = pipeline.group?.limits
  const traffic = () => {
    const isRoutable = supervisor.isListed && registration?.isRoutable
    return limits && { isServing: isRoutable === true, mayBeServing: isRoutable === 'unknown' || undefined, ...limits }
  }
  const group = pipeline.group && new RolloutGroup({ ...pipeline.group, client, streams, supervisor, traffic, log })
  stack.defer(async () => void (await Promise.all([supervisor.stop(), group?.close()])))

  const passesStopSignal = pipeline.lifecycle.stopSignal === undefined
  signals.supervise(supervisor, { passesStopSignal, whileUnlisted: registration?.whileUnlisted(supervisor) })
  await registration?.open(supervisor, signals, () => group?.wake())
  void notifySystemd(supervisor, registration?.readyAgent, log)
  if (supervisor.hasProgram) await orphans.report((text) => log.warn({}, text), supervisor.shutdownSignal)
  await registration?.guardPort(supervisor)

  const environmentOf = (keys: NodeJS.ProcessEnv): NodeJS.ProcessEnv => ({
    ...(pipeline.environmentOf?.(keys) ?? inheritedEnv()),
    ...registration?.variables,
  })
  const configuration = new ProgramConfiguration({
    ...changes,
    supervisor,
    group,
    variables,
    environmentOf,
    cache,
    log,
  })
  const source = new DocumentSource(streams, log)
  const prefixes = variables?.prefixes ?? []
  if (files !== undefined) {
    const hasLogin = loginName(connection) !== undefined
    const context = { source, prefixes, configuration, supervisor, group, signals, storeHealth, cache, hasLogin, log }
    if (!(await (await import('./files-part.ts')).renderFiles(files, context, stack))) return 1
    if (!supervisor.hasProgram) return 0
  } else if (flags.onetime === true) {
    const keys = new FetchedKeys(source)
    await keys.prepare(prefixes, supervisor.shutdownSignal)
    if (supervisor.shutdownSignal.aborted) return 1
    await configuration.start(keys)
  } else {
    const follower = stack.adopt(new PathWatcher(source, log), (one) => one.close())
    await follower.follow(new Set(prefixes))
    configuration.attach(follower, prefixes)
    await configuration.start()
  }
  const status = await supervisor.done
  if (registration !== undefined && supervisor.startCount > 0) log.info({ status }, 'the program has exited')
  return status
}

/** Without a registration of its own, a program may be listed by a `muster register` that runs this command. */
function createSupervisor(
  { argv, flags, lifecycle, check }: Pipeline,
  registration: ProgramRegistration | undefined,
  orphans: Orphans,
  log: CommandLog,
): Supervisor {
  if (argv.length === 0) return new Supervisor({ settings: lifecycle, check, log })
  const outerSocket = process.env[AGENT_VARIABLE]
  const listing = registration?.listing ?? (outerSocket ? new OuterListing(outerSocket, log) : undefined)
  const program = { argv, signalScope: flags.signalScope, isJob: registration === undefined, onPid: orphans.record }
  return new Supervisor({ program, listing, settings: lifecycle, check, log })
}
