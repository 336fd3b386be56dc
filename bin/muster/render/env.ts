/**
 * `muster env`: runs a command with keys as its environment, and tells it of changes.
 *
 * Owns: its flags, help, signals, exit status. Leaves to others: the work (`src/agents/render/`).
 */

import process from 'node:process'
import { type Command, Option } from 'commander'
import { DocumentSource } from '../../../src/agents/render/document-source.ts'
import type { Wait } from '../../../src/agents/render/duration.ts'
import { EnvRunner } from '../../../src/agents/render/env-runner.ts'
import { reasonOf } from '../../../src/agents/render/errors.ts'
import { Follower } from '../../../src/agents/render/follower.ts'
import { FetchedKeys } from '../../../src/agents/render/keys.ts'
import { Supervised } from '../../../src/agents/render/supervised.ts'
import type { RenderLog } from '../../../src/agents/render/template-job.ts'
import { StoreHealth } from '../../../src/agents/store-health.ts'
import { MusterClient } from '../../../src/client/client.ts'
import { withArgumentRules } from '../cli/arguments.ts'
import type { CacheFlags } from '../cli/cache-flag.ts'
import { cacheOf, cacheOption } from '../cli/cache-flag.ts'
import { type ConnectionFlags, connectionOf, keyPath } from '../cli/connection.ts'
import { withLog } from '../cli/log.ts'
import { addGroupOptions, GROUP_HELP, type GroupFlags, groupOf } from './group-flags.ts'
import { durationOf, killOptions, signalOf, waitOf } from './render-flags.ts'

interface EnvFlags extends ConnectionFlags, CacheFlags, GroupFlags {
  readonly onetime?: boolean
  readonly signal?: NodeJS.Signals
  readonly restart?: boolean
  readonly pristine?: boolean
  readonly upcase: boolean
  readonly prefix?: readonly string[]
  readonly wait: Wait
  readonly splay?: number
  readonly killSignal: NodeJS.Signals
  readonly killTimeout: number
}

const WAIT_DEFAULT: Wait = { minMs: 1_000, maxMs: 10_000 }
/** Signals that the command gets when we get them. */
const FORWARDED: readonly NodeJS.Signals[] = ['SIGHUP', 'SIGUSR1', 'SIGUSR2', 'SIGQUIT', 'SIGWINCH']

const HELP = `
With PREFIX /app, the key /app/db/url becomes the variable DB_URL: letters become capitals, and other characters except
digits become _. If two keys give the same name, the one that sorts last is used.

COMMAND is restarted when keys change, or gets --signal and reads them itself. While the store is unreachable, nothing
changes.
${GROUP_HELP}

Signals: TERM and INT stop COMMAND and exit. HUP, QUIT, USR1, USR2 and WINCH are passed on.
Exit status: that of COMMAND, or 128 plus the signal's number if a signal ended it; 126 or 127 if it cannot be started;
1 if the keys cannot be read (--onetime).

Examples:
  muster env /app -- node server.js
  muster env --signal HUP /config/web -- ./web
  muster env /defaults --prefix /app --splay 30s -- ./start.sh
  muster env /app --group web --check http://127.0.0.1:8080/health -- ./web
  muster env --onetime --pristine /app -- env`

/** Adds the command. */
export function addEnv(program: Command): void {
  const command = program
    .command('env')
    .description('run a program with keys as its environment variables')
    .argument('<PREFIX>', 'directory or key')
    .argument('<COMMAND...>', 'program to run; after --')
  const options = [
    new Option('--onetime', 'do not follow later changes'),
    new Option('--signal <SIGNAL>', 'after a change, send this signal instead of restarting').argParser(signalOf),
    new Option('--restart', 'restart COMMAND after a change (default, unless --signal is given)'),
    new Option('--pristine', 'pass only the keys, no other variables'),
    new Option('--no-upcase', 'do not convert names to upper case'),
    new Option('--wait <MIN[:MAX]>', 'wait for MIN without changes before restarting, but at most MAX')
      .argParser(waitOf)
      .default(WAIT_DEFAULT, '1s:10s'),
    new Option(
      '--prefix <PREFIX>',
      'a further prefix, whose variables win over earlier ones; may be repeated',
    ).argParser((prefix: string, before: readonly string[] = []) => [...before, keyPath(prefix)]),
    new Option('--splay <DURATION>', 'after a change, wait a random time up to this').argParser(durationOf),
    cacheOption(),
    ...killOptions(),
  ]
  for (const option of options) command.addOption(option)
  addGroupOptions(command)
  withArgumentRules(command, { takesDashes: true })
    .addHelpText('after', HELP)
    .action(async (prefix: string, argv: readonly string[], _options: object, self: Command) => {
      process.exitCode = await begin(self.optsWithGlobals(), prefix, argv)
    })
}

function begin(flags: EnvFlags, prefix: string, argv: readonly string[]): Promise<number> {
  return withLog({}, (log) => run(flags, [keyPath(prefix), ...(flags.prefix ?? [])], argv, log))
}

async function run(
  flags: EnvFlags,
  prefixes: readonly string[],
  argv: readonly string[],
  log: RenderLog,
): Promise<number> {
  if (flags.group === undefined && flags.settle !== undefined) throw new Error('--settle needs --group')
  if (flags.group !== undefined && (flags.onetime === true || (flags.signal !== undefined && flags.restart !== true)))
    throw new Error('--group has to restart the program with each version: leave out --onetime and --signal')
  const [name = '', ...args] = argv
  const command = new Supervised({ command: name, args, killSignal: flags.killSignal, killMs: flags.killTimeout })
  await using cache = cacheOf(flags, 'env', prefixes, log)
  const runner = new EnvRunner({
    cache,
    prefixes,
    upcase: flags.upcase,
    splayMs: flags.group === undefined ? (flags.splay ?? 0) : 0,
    wait: flags.wait,
    signal: flags.restart === true ? undefined : flags.signal,
    env: flags.pristine === true ? {} : process.env,
    command,
    log,
  })
  const over = new AbortController()
  const pass = (signal: NodeJS.Signals): void => {
    try {
      command.signal(signal)
    } catch (error) {
      log.warn({ signal }, reasonOf(error))
    }
  }
  const end = (): void => {
    // Asked twice, it does not wait for the command.
    if (over.signal.aborted) pass('SIGKILL')
    over.abort()
    void command.end()
  }
  process.on('SIGINT', end).on('SIGTERM', end)
  for (const signal of FORWARDED) process.on(signal, pass)
  const store = new StoreHealth(log)
  await using client = new MusterClient({ ...(await connectionOf(flags)), logger: log, hooks: store.hooks })
  const source = new DocumentSource(client, log)
  const group = groupOf(flags, { client, command, wait: flags.wait, log })
  over.signal.addEventListener('abort', () => void group?.close())
  if (flags.onetime === true) {
    const keys = new FetchedKeys(source)
    await keys.prepare(prefixes, over.signal)
    if (over.signal.aborted) return 1
    runner.start(keys)
    return await command.done
  }
  const follower = new Follower(source, log)
  const status = await runner.follow(follower, group)
  await group?.close()
  await follower.close()
  return status
}
