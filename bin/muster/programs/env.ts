/** `muster env`: runs a program with keys as its environment variables, and restarts or signals it when they change. */

import process from 'node:process'
import { type Command, Option } from 'commander'
import { inheritedEnv } from '../../../src/platform/inherited-env.ts'
import { withArgumentRules } from '../cli/arguments.ts'
import { allowCachedOption, type CacheFlags, cacheOption } from '../cli/cache-flag.ts'
import { type ConnectionFlags, keyPath, resolveClientOptions } from '../cli/connection.ts'
import { withLog } from '../cli/log.ts'
import { addGroupOptions, GROUP_HELP, type GroupFlags, groupOf, healthCheckOf, lifecycleOf } from './group-flags.ts'
import { type Pipeline, runPipeline } from './pipeline.ts'
import {
  collectPaths,
  type EnvironmentFlags,
  environmentOptions,
  type KillFlags,
  killOptions,
  parseDurationFlag,
  parseSignalFlag,
  variablesOf,
} from './program-flags.ts'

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

Signals: TERM and INT stop COMMAND and exit, and a further INT kills it. HUP, QUIT, USR1, USR2 and WINCH are passed on.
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
      process.exitCode = await withLog({}, async (log) =>
        runPipeline(await pipelineOf(self.optsWithGlobals(), prefix, argv), log),
      )
    })
}

async function pipelineOf(flags: EnvFlags, prefix: string, argv: readonly string[]): Promise<Pipeline> {
  const prefixes = [keyPath(prefix), ...(flags.prefix ?? [])]
  const variableSignal = flags.restart === true ? undefined : flags.signal
  if (flags.group === undefined && flags.settle !== undefined) throw new Error('--settle needs --group')
  if (flags.group !== undefined && (flags.onetime === true || variableSignal !== undefined))
    throw new Error('--group has to restart the program with each version: leave out --onetime and --signal')
  return {
    argv,
    flags,
    variables: { ...variablesOf(flags, prefixes), splayMs: flags.group === undefined ? (flags.splay ?? 0) : 0 },
    environmentOf: (variables) => ({ ...(flags.pristine !== true && inheritedEnv()), ...variables }),
    changes: { variableSignal },
    check: healthCheckOf(flags),
    lifecycle: lifecycleOf(flags),
    group: groupOf(flags, flags.wait),
    cacheId: ['env', prefixes],
    connection: await resolveClientOptions(flags),
  }
}
