/**
 * `muster render`: files that follow the store, from confd's directory.
 *
 * Owns: help, signals, exit status, the command that lives with the files. Leaves to others: the work (`src/agents/render/`), words
 * (render-flags).
 */

import { resolve } from 'node:path'
import process from 'node:process'
import type { Command } from 'commander'
import { Agent } from '../../../src/agents/render/agent.ts'
import { KEYS_MAX, readDirectory } from '../../../src/agents/render/directory.ts'
import { DocumentSource } from '../../../src/agents/render/document-source.ts'
import { SYSTEM_NAMES } from '../../../src/agents/render/names.ts'
import { WAIT_DEFAULT } from '../../../src/agents/render/resource.ts'
import { RestartTrial } from '../../../src/agents/render/restart-trial.ts'
import { renderPages } from '../../../src/agents/render/status-pages.ts'
import { Supervised } from '../../../src/agents/render/supervised.ts'
import type { JobSettings, RenderLog } from '../../../src/agents/render/template-job.ts'
import { serveStatus } from '../../../src/agents/status-server.ts'
import { StoreHealth } from '../../../src/agents/store-health.ts'
import { MusterClient } from '../../../src/client/client.ts'
import { withArgumentRules } from '../cli/arguments.ts'
import { cacheOf } from '../cli/cache-flag.ts'
import { connectionOf } from '../cli/connection.ts'
import { withLog } from '../cli/log.ts'
import { addGroupOptions, GROUP_HELP, type GroupFlags, groupOf, SETTLE_MS_DEFAULT } from './group-flags.ts'
import { addRenderOptions, type RenderFlags, type RenderSettings, settingsOf } from './render-flags.ts'

const STATUS_INTERRUPTED = 130

const HELP = `
It uses confd's directory, templates and flags unchanged. docs/render.md lists the differences. COMMAND starts when all files
have been written, and is signalled or restarted after each change (not with --onetime).
If it fails within --settle of a restart, the last good files are put back and it is started again.
${GROUP_HELP}

Signals: HUP reads the directory again. TERM and INT stop COMMAND and exit.
Exit status: that of COMMAND, otherwise 0. 1 if a file could not be written (--onetime), or nothing could be started.

Examples:
  muster render --onetime --endpoints http://10.0.0.1:2379
  muster render --confdir ./confd --status-addr 127.0.0.1:9120
  muster render --confdir ./confd --reload-signal HUP -- nginx -g 'daemon off;'`

/** Adds the command. */
export function addRender(program: Command): void {
  const command = program
    .command('render')
    .description('keep files up to date from keys and templates, like confd')
    .argument('[COMMAND...]', 'program to run with the files; after --')
  withArgumentRules(addRenderOptions(command), { takesDashes: true, keepsSeparator: true })
    .addHelpText('after', HELP)
    .action(async (argv: readonly string[], _options: object, self: Command) => {
      process.exitCode = await begin(self.optsWithGlobals(), argv)
    })
  addGroupOptions(command)
}

function begin(flags: RenderFlags, argv: readonly string[]): Promise<number> {
  return withLog({}, async (log) => {
    const settings = await settingsOf(flags)
    log.level = settings.logLevel
    return run(flags, settings, argv, log)
  })
}

async function run(
  flags: RenderFlags & GroupFlags,
  settings: RenderSettings,
  argv: readonly string[],
  log: RenderLog,
): Promise<number> {
  for (const warning of settings.warnings) log.warn({}, warning)
  const store = new StoreHealth(log)
  const child = childOf(flags, argv)
  if (child === undefined && (flags.reloadSignal !== undefined || flags.restart === true))
    throw new Error('--reload-signal and --restart need a COMMAND after --')
  if (flags.group !== undefined && (settings.mode !== 'follow' || settings.noop))
    throw new Error('--group has to follow the store: give --watch, and leave out --onetime and --noop')
  const isOnTrial = flags.group === undefined && flags.restart === true
  if (flags.settle !== undefined && flags.group === undefined && !isOnTrial)
    throw new Error('--settle needs --group or --restart')
  const trial = isOnTrial ? new RestartTrial(flags.settle ?? SETTLE_MS_DEFAULT) : undefined
  const { confdir: directory, prefix } = settings
  const connection = await connectionOf(settings.connection)
  await using client = new MusterClient({
    ...connection,
    ...(settings.isInsecure ? { tls: { ...connection.tls, rejectUnauthorized: false } } : {}),
    watchesMax: KEYS_MAX,
    logger: log,
    hooks: store.hooks,
  })
  // Where nobody is told of anything, nobody need be named.
  const hasCommand = child !== undefined || settings.syncOnly || settings.noop
  await using cache = cacheOf(flags, 'render', [resolve(directory), prefix], log)
  const group = groupOf(flags, { client, command: child, wait: flags.wait ?? WAIT_DEFAULT, log })
  const agent = new Agent({
    stager: group,
    cache,
    source: new DocumentSource(client, log),
    load: () => readDirectory({ directory, prefix, wait: flags.wait, hasCommand }),
    settings: workSettings(flags, settings, child, trial, log),
    log,
  })
  if (child !== undefined && trial !== undefined) restoreAfterFailure(agent, child, trial)
  const over = new AbortController()
  over.signal.addEventListener('abort', () => void group?.close())
  const { mode } = settings
  const stop = (): void => {
    // Asked twice, it does not wait for anybody.
    if (over.signal.aborted) {
      try {
        child?.signal('SIGKILL')
      } finally {
        process.exit(STATUS_INTERRUPTED)
      }
    }
    over.abort()
  }
  const reread = (): void => void agent.reread(mode === 'every' ? 'every' : 'follow', over.signal)
  process.on('SIGINT', stop).on('SIGTERM', stop)
  if (mode !== 'once') process.on('SIGHUP', reread)
  const status =
    flags.statusAddr === undefined ? undefined : await serveStatus(flags.statusAddr, renderPages(agent, store))
  if (status !== undefined) log.info({ port: status.port }, 'serving the status')
  try {
    if (mode === 'once') return await once(agent, child, over.signal)
    const looking = mode === 'every' ? agent.every(settings.intervalMs, over.signal) : agent.follow(over.signal)
    if (child === undefined) {
      await looking
      return 0
    }
    return await together(looking, agent, child, over)
  } finally {
    process.off('SIGINT', stop).off('SIGTERM', stop).off('SIGHUP', reread)
    await group?.close()
    await status?.close()
  }
}

function restoreAfterFailure(agent: Agent, child: Supervised, trial: RestartTrial): void {
  void agent.ready.then(() => trial.started())
  child.survive((status) => {
    if (!trial.blames(status)) return false
    void agent.restore().then(() => {
      trial.started()
      child.revive()
    })
    return true
  })
}

/** All files, then the command, which lives with these. */
async function once(agent: Agent, child: Supervised | undefined, signal: AbortSignal): Promise<number> {
  if (!(await agent.once(signal))) return 1
  if (child === undefined) return 0
  if (!signal.aborted) child.start(process.env)
  await Promise.race([child.done, aborted(signal)])
  await child.end()
  return child.done
}

function aborted(signal: AbortSignal): Promise<'aborted'> {
  return new Promise((resolve) => {
    if (signal.aborted) resolve('aborted')
    else signal.addEventListener('abort', () => resolve('aborted'), { once: true })
  })
}

/** The command is started when the files are there; when either ends, so does the other. */
async function together(
  looking: Promise<void>,
  agent: Agent,
  child: Supervised,
  over: AbortController,
): Promise<number> {
  const stopped = aborted(over.signal)
  // A directory that cannot be read ends it before there is anything to wait for.
  const first = await Promise.race([
    agent.ready.then(() => 'ready' as const),
    looking.then(() => 'aborted' as const),
    stopped,
  ])
  if (first === 'ready') {
    child.start(process.env)
    await Promise.race([child.done, stopped])
  }
  over.abort()
  await child.end()
  await looking
  return child.done
}

function childOf(flags: RenderFlags, [command, ...args]: readonly string[]): Supervised | undefined {
  if (command === undefined) return undefined
  return new Supervised({ command, args, killSignal: flags.killSignal, killMs: flags.killTimeout })
}

function workSettings(
  flags: RenderFlags & GroupFlags,
  settings: RenderSettings,
  child: Supervised | undefined,
  restartTrial: RestartTrial | undefined,
  log: RenderLog,
): JobSettings {
  const tellChild = async (signal: NodeJS.Signals | undefined): Promise<boolean> => {
    // Before it is started it has nothing to be told: it will read the new file.
    if (child === undefined || !child.running) return false
    if (flags.restart !== true) return child.tell(signal ?? flags.reloadSignal ?? 'SIGHUP')
    restartTrial?.restarting()
    await child.restart(process.env).finally(() => restartTrial?.restarted())
    return true
  }
  return {
    restartTrial,
    isInGroup: flags.group !== undefined,
    noop: settings.noop,
    syncOnly: settings.syncOnly,
    keepStageFile: settings.keepStageFile,
    surroundings: { env: process.env, nowMs: Date.now, resolver: SYSTEM_NAMES, utc: false },
    reloadPorts: { tellChild: child === undefined ? undefined : tellChild, env: process.env },
    log,
  }
}
