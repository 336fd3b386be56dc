/**
 * `muster render`: keeps files up to date from keys and templates, using confd's directory layout.
 *
 * Rendering is in `src/agents/render/`, and the flags are in `render-flags.ts`.
 */

import { resolve } from 'node:path'
import process from 'node:process'
import type { Command } from 'commander'
import { KEYS_MAX, readDirectory } from '../../../src/agents/render/directory.ts'
import { WAIT_DEFAULT } from '../../../src/agents/render/resource.ts'
import { withArgumentRules } from '../cli/arguments.ts'
import { resolveClientOptions } from '../cli/connection.ts'
import { type CommandLog, withLog } from '../cli/log.ts'
import {
  addGroupOptions,
  GROUP_HELP,
  type GroupFlags,
  groupOf,
  healthCheckOf,
  lifecycleOf,
  SETTLE_MS_DEFAULT,
} from '../programs/group-flags.ts'
import { type Pipeline, runPipeline } from '../programs/pipeline.ts'
import { addRenderOptions, type RenderFlags, resolveSettings } from './render-flags.ts'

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
      process.exitCode = await withLog({}, async (log) =>
        runPipeline(await pipelineOf(self.optsWithGlobals(), argv, log), log),
      )
    })
  addGroupOptions(command)
}

async function pipelineOf(
  flags: RenderFlags & GroupFlags,
  argv: readonly string[],
  log: CommandLog,
): Promise<Pipeline> {
  const settings = await resolveSettings(flags)
  const { confdir: directory, prefix } = settings
  const restarts = flags.restart === true
  log.level = settings.logLevel
  for (const warning of settings.warnings) log.warn({}, warning)
  if (argv.length === 0 && (flags.reloadSignal !== undefined || restarts))
    throw new Error('--reload-signal and --restart need a COMMAND after --')
  if (flags.group !== undefined && (settings.mode !== 'follow' || settings.noop))
    throw new Error('--group has to follow the store: give --watch, and leave out --onetime and --noop')
  if (flags.settle !== undefined && flags.group === undefined && !restarts)
    throw new Error('--settle needs --group or --restart')
  const connection = await resolveClientOptions(settings.connection)
  // With `--sync-only` or `--noop` nothing is reloaded, so resources need no program to signal.
  const hasCommand = argv.length > 0 || settings.syncOnly || settings.noop
  return {
    argv,
    flags,
    files: {
      ...settings,
      load: () => readDirectory({ directory, prefix, wait: flags.wait, hasCommand }),
      rereadsOnHangup: true,
      rollbackMs: restarts ? (flags.settle ?? SETTLE_MS_DEFAULT) : undefined,
      statusAddr: flags.statusAddr,
    },
    changes: restarts ? { alwaysRestarts: true } : { fileSignal: flags.reloadSignal ?? 'SIGHUP' },
    check: healthCheckOf(flags),
    lifecycle: lifecycleOf(flags),
    group: groupOf(flags, flags.wait ?? WAIT_DEFAULT),
    cacheId: ['render', [resolve(directory), prefix]],
    connection: {
      ...connection,
      ...(settings.skipsTlsVerification && { tls: { ...connection.tls, rejectUnauthorized: false } }),
      watchesMax: KEYS_MAX,
    },
  }
}
