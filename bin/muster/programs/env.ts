/** `muster env`: runs a program with keys as its environment variables, and restarts or signals it when they change. */

import process from 'node:process'
import { type Command, Option } from 'commander'
import { EnvFollower } from '../../../src/agents/env/env-follower.ts'
import { DocumentSource } from '../../../src/agents/render/document-source.ts'
import { PathWatcher } from '../../../src/agents/render/follower.ts'
import { FetchedKeys, FollowedKeys } from '../../../src/agents/render/key-source.ts'
import { StoreHealth } from '../../../src/agents/store-health.ts'
import { MusterClient } from '../../../src/client/client.ts'
import type { Log } from '../../../src/platform/logger.ts'
import { withArgumentRules } from '../cli/arguments.ts'
import type { CacheFlags } from '../cli/cache-flag.ts'
import { allowCachedOption, cacheOption, createStateCache } from '../cli/cache-flag.ts'
import { type ConnectionFlags, keyPath, resolveClientOptions } from '../cli/connection.ts'
import { withLog } from '../cli/log.ts'
import { addGroupOptions, GROUP_HELP, type GroupFlags, joinGroupIfGiven } from './group-flags.ts'
import {
  allowedMissingPrefixes,
  collectPaths,
  type EnvironmentFlags,
  environmentOptions,
  type KillFlags,
  killOptions,
  parseDurationFlag,
  parseSignalFlag,
} from './program-flags.ts'
import { createSupervisor } from './program-supervisor.ts'
import { FORWARDED_SIGNALS, SignalHandlers } from './signals.ts'

interface EnvFlags extends ConnectionFlags, CacheFlags, GroupFlags, KillFlags, EnvironmentFlags {
  readonly signal?: NodeJS.Signals
  readonly restart?: boolean
  readonly prefix?: readonly string[]
  readonly splay?: number
}

const HELP = `
With PREFIX /app, the key /app/db/url becomes the variable DB_URL: letters become capitals, and other characters except
digits become _. COMMAND does not start while a prefix is missing, or two of its keys give the same name.

COMMAND is restarted when keys change, or gets --signal and reads them itself. While the store is unreachable, nothing
changes.
${GROUP_HELP}

Signals: TERM and INT stop COMMAND and exit. HUP, QUIT, USR1, USR2 and WINCH are passed on.
Exit status: that of COMMAND, or 128 plus the signal's number if a signal ended it; 126 or 127 if it cannot be started;
1 if the keys cannot be read or used (--onetime).

Examples:
  muster env /app -- node server.js
  muster env --signal HUP /config/web -- ./web
  muster env /defaults --prefix /app --splay 30s -- ./start.sh
  muster env /app --group web --check http://127.0.0.1:8080/health -- ./web
  muster env --onetime --pristine /app -- env`

export function addEnv(program: Command): void {
  const command = program
    .command('env')
    .description('run a program with keys as its environment variables')
    .argument('<PREFIX>', 'directory or key')
    .argument('<COMMAND...>', 'program to run; after --')
  const options = [
    new Option('--onetime', 'do not follow later changes'),
    new Option('--signal <SIGNAL>', 'after a change, send this signal instead of restarting').argParser(
      parseSignalFlag,
    ),
    new Option('--restart', 'restart COMMAND after a change (default, unless --signal is given)'),
    ...environmentOptions(),
    new Option(
      '--prefix <PREFIX>',
      'a further prefix, whose variables win over earlier ones; may be repeated',
    ).argParser(collectPaths),
    new Option('--splay <DURATION>', 'after a change, wait a random time up to this').argParser(parseDurationFlag),
    cacheOption(),
    allowCachedOption(),
    ...killOptions(),
  ]
  for (const option of options) command.addOption(option)
  addGroupOptions(command)
  withArgumentRules(command, { allowsDashArguments: true })
    .addHelpText('after', HELP)
    .action(async (prefix: string, argv: readonly string[], _options: object, self: Command) => {
      process.exitCode = await runWithLog(self.optsWithGlobals(), prefix, argv)
    })
}

function runWithLog(flags: EnvFlags, prefix: string, argv: readonly string[]): Promise<number> {
  return withLog({}, (log) => run(flags, [keyPath(prefix), ...(flags.prefix ?? [])], argv, log))
}

async function run(flags: EnvFlags, prefixes: readonly string[], argv: readonly string[], log: Log): Promise<number> {
  if (flags.group === undefined && flags.settle !== undefined) throw new Error('--settle needs --group')
  if (flags.group !== undefined && (flags.onetime === true || (flags.signal !== undefined && flags.restart !== true)))
    throw new Error('--group has to restart the program with each version: leave out --onetime and --signal')
  const { wait, upcase } = flags
  const optional = allowedMissingPrefixes(flags, prefixes)
  const isInGroup = flags.group !== undefined
  const supervisor = createSupervisor(flags, argv, log)
  const signal = flags.restart === true ? undefined : flags.signal
  const onChange = async (variables: NodeJS.ProcessEnv, index?: number): Promise<void> => {
    supervisor.env = { ...(flags.pristine !== true && process.env), ...variables }
    if (supervisor.startCount === 0) return supervisor.start()
    log.info({ index, signal }, `keys have changed: ${signal === undefined ? 'restarting' : 'signalling'} the command`)
    await (signal === undefined ? supervisor.start() : supervisor.reload(signal))
  }
  const connection = await resolveClientOptions(flags)
  using signals = new SignalHandlers()
  signals.onStopSignal(supervisor, () => supervisor.forceStop('SIGKILL'))
  signals.on(FORWARDED_SIGNALS, (forwarded) => supervisor.forwardSignal(forwarded))
  await using cache = createStateCache(flags, 'env', prefixes, log, connection)
  const splayMs = isInGroup ? 0 : (flags.splay ?? 0)
  const env = new EnvFollower({
    cache,
    prefixes,
    optionalPrefixes: optional,
    isInGroup,
    upcase,
    splayMs,
    wait,
    onChange,
    log,
  })
  const storeHealth = new StoreHealth(log, cache)
  await using client = new MusterClient({ ...connection, logger: log, hooks: storeHealth.hooks })
  const source = new DocumentSource(client, log)
  const group = joinGroupIfGiven(flags, { client, supervisor, wait, log })
  if (flags.onetime === true) {
    const keys = new FetchedKeys(source)
    await keys.prepare(prefixes, supervisor.shutdownSignal)
    if (supervisor.shutdownSignal.aborted) return 1
    await onChange(env.readOnce(keys))
    return await supervisor.done
  }
  const follower = new PathWatcher(source, log)
  await follower.follow(new Set(prefixes))
  env.follow(follower, group?.attach(follower, prefixes, env) ?? new FollowedKeys(follower), supervisor.shutdownSignal)
  const status = await supervisor.done
  await group?.close()
  await follower.close()
  return status
}
