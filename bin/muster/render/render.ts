/**
 * `muster render`: keeps files up to date from keys and templates, using confd's directory layout.
 *
 * This file has the help text, signals, exit status and the supervised program. Rendering is in `src/agents/render/`, and the flags are in
 * `render-flags.ts`. With `--restart`, the last good files are restored if the program fails after a restart.
 */

import { resolve } from 'node:path'
import process from 'node:process'
import type { Command } from 'commander'
import { loginName } from '../../../src/agents/login.ts'
import { RenderAgent } from '../../../src/agents/render/agent.ts'
import { KEYS_MAX, readDirectory } from '../../../src/agents/render/directory.ts'
import { DocumentSource } from '../../../src/agents/render/document-source.ts'
import { GoodFiles } from '../../../src/agents/render/good-files.ts'
import { WAIT_DEFAULT } from '../../../src/agents/render/resource.ts'
import { renderPages } from '../../../src/agents/render/status-pages.ts'
import { SYSTEM_RESOLVER } from '../../../src/agents/render/system-resolver.ts'
import type { JobSettings } from '../../../src/agents/render/template-job.ts'
import { serveStatus } from '../../../src/agents/status-server.ts'
import { StoreHealth } from '../../../src/agents/store-health.ts'
import type { Supervisor } from '../../../src/agents/supervisor/supervisor.ts'
import { MusterClient } from '../../../src/client/client.ts'
import type { Log } from '../../../src/platform/logger.ts'
import { withArgumentRules } from '../cli/arguments.ts'
import { createStateCache } from '../cli/cache-flag.ts'
import { resolveClientOptions } from '../cli/connection.ts'
import { withLog } from '../cli/log.ts'
import {
  addGroupOptions,
  GROUP_HELP,
  type GroupFlags,
  joinGroupIfGiven,
  SETTLE_MS_DEFAULT,
} from '../programs/group-flags.ts'
import { createSupervisor } from '../programs/program-supervisor.ts'
import { SignalHandlers } from '../programs/signals.ts'
import { addRenderOptions, type RenderCommandSettings, type RenderFlags, resolveSettings } from './render-flags.ts'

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

export function addRender(program: Command): void {
  const command = program
    .command('render')
    .description('keep files up to date from keys and templates, like confd')
    .argument('[COMMAND...]', 'program to run with the files; after --')
  withArgumentRules(addRenderOptions(command), { allowsDashArguments: true, keepsSeparator: true })
    .addHelpText('after', HELP)
    .action(async (argv: readonly string[], _options: object, self: Command) => {
      process.exitCode = await runWithLog(self.optsWithGlobals(), argv)
    })
  addGroupOptions(command)
}

function runWithLog(flags: RenderFlags, argv: readonly string[]): Promise<number> {
  return withLog({}, async (log) => {
    const settings = await resolveSettings(flags)
    log.level = settings.logLevel
    return run(flags, settings, argv, log)
  })
}

async function run(
  flags: RenderFlags & GroupFlags,
  settings: RenderCommandSettings,
  argv: readonly string[],
  log: Log,
): Promise<number> {
  for (const warning of settings.warnings) log.warn({}, warning)
  const supervisor = createSupervisor(flags, argv, log)
  const child = argv.length === 0 ? undefined : supervisor
  if (child === undefined && (flags.reloadSignal !== undefined || flags.restart === true))
    throw new Error('--reload-signal and --restart need a COMMAND after --')
  if (flags.group !== undefined && (settings.mode !== 'follow' || settings.noop))
    throw new Error('--group has to follow the store: give --watch, and leave out --onetime and --noop')
  const restarts = flags.restart === true
  if (flags.settle !== undefined && flags.group === undefined && !restarts)
    throw new Error('--settle needs --group or --restart')
  const goodFiles = restarts
    ? new GoodFiles(supervisor, flags.settle ?? SETTLE_MS_DEFAULT, () => agent.restore())
    : undefined
  const { confdir: directory, prefix } = settings
  const connection = await resolveClientOptions(settings.connection)
  await using cache = createStateCache(flags, 'render', [resolve(directory), prefix], log, connection)
  const storeHealth = new StoreHealth(log, cache)
  await using client = new MusterClient({
    ...connection,
    ...(settings.skipsTlsVerification ? { tls: { ...connection.tls, rejectUnauthorized: false } } : {}),
    watchesMax: KEYS_MAX,
    logger: log,
    hooks: storeHealth.hooks,
  })
  // With `--sync-only` or `--noop` nothing is reloaded, so resources need no program to signal.
  const hasCommand = child !== undefined || settings.syncOnly || settings.noop
  const reloadsUnchecked = (): boolean =>
    !restarts && agent.jobs.every(({ resource }) => resource.checkCommand === undefined)
  const group = joinGroupIfGiven(flags, {
    client,
    supervisor,
    goodFiles,
    reloadsWithoutCheck: reloadsUnchecked,
    wait: flags.wait ?? WAIT_DEFAULT,
    log,
  })
  const agent: RenderAgent = new RenderAgent({
    rolloutGate: group,
    cache,
    source: new DocumentSource(client, log),
    load: () => readDirectory({ directory, prefix, wait: flags.wait, hasCommand }),
    settings: {
      ...jobSettings(flags, settings, child, goodFiles, log),
      hasLogin: loginName(connection) !== undefined,
    },
    log,
  })
  const { mode } = settings
  const { shutdownSignal } = supervisor
  using signals = new SignalHandlers()
  signals.onStopSignal(supervisor, () => {
    // On a second signal, exit without waiting for the program.
    supervisor.forwardSignal('SIGKILL')
    process.exit(STATUS_INTERRUPTED)
  })
  if (mode !== 'once') signals.on(['SIGHUP'], () => void agent.reloadDirectory(mode, shutdownSignal))
  const statusServer =
    flags.statusAddr === undefined ? undefined : await serveStatus(flags.statusAddr, renderPages(agent, storeHealth))
  if (statusServer !== undefined) log.info({ port: statusServer.port }, 'serving the status')
  try {
    if (mode === 'once') {
      if (!(await agent.renderOnce(shutdownSignal))) return 1
      await child?.start()
    } else {
      void agent.ready.then(() => (goodFiles ?? supervisor).start())
      await (mode === 'every' ? agent.poll(settings.intervalMs, shutdownSignal) : agent.follow(shutdownSignal))
    }
    return (await child?.done) ?? 0
  } finally {
    await supervisor.stop()
    await group?.close()
    await statusServer?.close()
  }
}

function jobSettings(
  flags: RenderFlags & GroupFlags,
  settings: RenderCommandSettings,
  child: Supervisor | undefined,
  goodFiles: GoodFiles | undefined,
  log: Log,
): Omit<JobSettings, 'hasLogin'> {
  const notifyChild = async (signal: NodeJS.Signals | undefined): Promise<boolean> => {
    // A program that has not started needs no reload, because it will read the new file at startup.
    if (child === undefined || !child.isRunning) return false
    if (flags.restart !== true) return child.reload(signal ?? flags.reloadSignal ?? 'SIGHUP')
    await (goodFiles?.restart() ?? child.start())
    return true
  }
  return {
    goodFiles,
    isInGroup: flags.group !== undefined,
    noop: settings.noop,
    syncOnly: settings.syncOnly,
    keepStageFile: settings.keepStageFile,
    host: { env: process.env, nowMs: Date.now, resolver: SYSTEM_RESOLVER, utc: false },
    reloadPorts: { notifyChild: child === undefined ? undefined : notifyChild, env: process.env },
    log,
  }
}
