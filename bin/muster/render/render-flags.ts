/**
 * The flags of `muster render`. They are merged with confd's settings file and environment variables, including confd's ways of naming the
 * cluster.
 */

import { resolveSrv } from 'node:dns/promises'
import { existsSync } from 'node:fs'
import { join } from 'node:path'
import process from 'node:process'
import { type Command, InvalidArgumentError, Option } from 'commander'
import { parseListenAddress } from '../../../src/agents/ambassador/settings.ts'
import type { DebounceWait } from '../../../src/agents/feeds/duration.ts'
import { type ConfdSettings, INTERVAL_S_MAX, readConfdSettings } from '../../../src/agents/render/settings-file.ts'
import type { HostPort } from '../../../src/catalog/names.ts'
import { messageOf } from '../../../src/platform/coded-error.ts'
import type { CacheFlags } from '../cli/cache-flag.ts'
import { allowCachedOption, cacheOption } from '../cli/cache-flag.ts'
import type { ConnectionFlags } from '../cli/connection.ts'
import { tlsFilesOf, wholeSeconds } from '../cli/connection.ts'
import { musterEnv } from '../cli/endpoints.ts'
import { collectRepeated } from '../cli/go-values.ts'
import { type KillFlags, killOptions, parseSignalFlag, parseWaitFlag } from '../programs/program-flags.ts'

const CONFDIR_DEFAULT = '/etc/confd'
const CONFIG_FILE_DEFAULT = '/etc/confd/confd.toml'
const INTERVAL_S_DEFAULT = 600
/** Maps confd's log levels, including those of its early versions, to muster's. */
const LEVELS: Readonly<Record<string, string>> = {
  panic: 'fatal',
  fatal: 'fatal',
  error: 'error',
  warn: 'warn',
  warning: 'warn',
  notice: 'info',
  info: 'info',
  debug: 'debug',
  trace: 'debug',
}

/** confd's flags for its other backends and for PGP. */
const IGNORED_FLAGS = [
  ...['app-id', 'auth-token', 'auth-type', 'file', 'filter', 'path', 'role-id', 'secret-id', 'secret-keyring'],
  ...['separator', 'table', 'user-id'],
]

/** The parsed flags. */
export interface RenderFlags extends ConnectionFlags, CacheFlags, KillFlags {
  readonly backend?: string
  readonly confdir?: string
  readonly configFile?: string
  readonly interval?: number
  readonly keepStageFile?: boolean
  readonly logLevel?: string
  /** Server URLs. `--node` is confd's name for `--endpoints`. */
  readonly node?: readonly string[]
  readonly noop?: boolean
  readonly prefix?: string
  readonly scheme?: string
  readonly srvDomain?: string
  readonly srvRecord?: string
  readonly syncOnly?: boolean
  readonly watch?: boolean
  readonly basicAuth?: boolean
  readonly password?: string
  readonly clientCaKeys?: string
  /** Another spelling of `clientCaKeys`. Both flags are aliases of `--cacert`. */
  readonly clientCakeys?: string
  readonly clientCert?: string
  readonly clientKey?: string
  readonly clientInsecure?: boolean
  readonly quiet?: boolean
  readonly verbose?: boolean
  readonly wait?: DebounceWait
  readonly statusAddr?: HostPort
  readonly reloadSignal?: NodeJS.Signals
  readonly restart?: boolean
}

/** The settings after flags, settings file and variables have been merged. */
export interface RenderCommandSettings {
  readonly connection: ConnectionFlags
  readonly confdir: string
  readonly prefix: string
  /** `once` renders one time, `every` polls at `intervalMs`, and `follow` watches the keys. */
  readonly mode: 'once' | 'every' | 'follow'
  readonly intervalMs: number
  readonly noop: boolean
  readonly syncOnly: boolean
  readonly keepStageFile: boolean
  /** Server certificates are not verified. */
  readonly skipsTlsVerification: boolean
  readonly logLevel: string
  /** Warnings about settings that are ignored, overridden or unsafe. */
  readonly warnings: readonly string[]
}

/** Adds confd's options and muster's own. */
export function addRenderOptions(command: Command): Command {
  const options = [
    new Option('--confdir <DIR>', `directory with conf.d and templates (default: ${CONFDIR_DEFAULT})`),
    new Option(
      '--config-file <FILE>',
      `settings file of confd (default: confd.toml in --confdir, otherwise ${CONFIG_FILE_DEFAULT})`,
    ),
    new Option('--onetime', 'write all files once and exit; status 1 if one could not be written'),
    new Option('--noop', 'change nothing, but log what would change'),
    new Option('--watch', 'update files after each change (default, unless --interval is given)'),
    new Option('--interval <SECONDS>', 'update files at this interval instead').argParser(
      wholeSeconds(1, INTERVAL_S_MAX),
    ),
    new Option('--prefix <PATH>', 'prefix for all keys; overrides the prefixes in the resources'),
    new Option('--node <URL>', 'server; may be repeated; the same as --endpoints').argParser(collectRepeated),
    new Option(
      '--wait <MIN[:MAX]>',
      'wait for MIN without changes before updating, but at most MAX (default: 20ms:1s)',
    ).argParser(parseWaitFlag),
    new Option(
      '--status-addr <[HOST]:PORT>',
      'serve /status, /metrics and /health; :PORT is for this machine only',
    ).argParser(parseListenFlag),
    new Option('--reload-signal <SIGNAL>', 'signal that COMMAND gets after a change (default: HUP)').argParser(
      parseSignalFlag,
    ),
    new Option('--restart', 'restart COMMAND after a change instead'),
    cacheOption(),
    allowCachedOption(),
    ...killOptions(),
    new Option('--sync-only', 'write files without check_cmd and without reloading'),
    new Option('--keep-stage-file', 'keep the temporary file next to the written one'),
    new Option('--log-level <LEVEL>', 'error, warn, info or debug (default: info)'),
    new Option('--quiet', 'the same as --log-level error').hideHelp(),
    new Option('--verbose', 'the same as --log-level info').hideHelp(),
    new Option('--client-ca-keys <FILE>', 'the same as --cacert').hideHelp(),
    new Option('--client-cakeys <FILE>', 'the same as --cacert').hideHelp(),
    new Option('--client-cert <FILE>', 'the same as --cert').hideHelp(),
    new Option('--client-key <FILE>', 'the same as --key').hideHelp(),
    new Option('--client-insecure', 'accept any server certificate').hideHelp(),
    new Option('--password <PASSWORD>', 'password for --username; safer in confd.toml'),
    new Option('--basic-auth', 'has no effect: --username is enough').hideHelp(),
    new Option('--backend <NAME>', 'must be etcd').hideHelp(),
    new Option('--scheme <SCHEME>', 'http or https, for servers found with --srv-domain').hideHelp(),
    new Option('--srv-domain <DOMAIN>', 'find the servers through the record _etcd._tcp.DOMAIN').hideHelp(),
    new Option('--srv-record <NAME>', 'find the servers through this SRV record').hideHelp(),
  ]
  for (const option of options) command.addOption(option)
  for (const name of IGNORED_FLAGS) command.addOption(new Option(`--${name} <VALUE>`, 'has no effect').hideHelp())
  return command
}

/** As everywhere in the CLI, an address without a host listens on this machine only. */
function parseListenFlag(text: string): HostPort {
  try {
    return parseListenAddress(text)
  } catch (error) {
    throw new InvalidArgumentError(messageOf(error))
  }
}

/** Flags take precedence over the settings file, and the file over variables. @throws RenderError, or Error when the flags are invalid. */
export async function resolveSettings(flags: RenderFlags): Promise<RenderCommandSettings> {
  const path = settingsPath(flags)
  // Without the file, the wrong cluster might be read or certificate verification skipped.
  if (flags.configFile !== undefined && !existsSync(path))
    throw new Error(`the settings file ${path} does not exist: correct or leave out --config-file`)
  const confdSettings = readConfdSettings(path, process.env)
  const backend = flags.backend ?? confdSettings.backend ?? 'etcd'
  if (backend !== 'etcd') throw new Error(`the backend ${backend} is not supported: only etcd, with the v2 API`)
  const seconds = flags.interval ?? confdSettings.interval
  const shouldWatch = flags.watch ?? confdSettings.watch ?? seconds === undefined
  return {
    connection: await connectionFlags(flags, confdSettings),
    confdir: flags.confdir ?? confdSettings.confdir ?? CONFDIR_DEFAULT,
    prefix: flags.prefix ?? confdSettings.prefix ?? '',
    mode: flags.onetime === true ? 'once' : shouldWatch ? 'follow' : 'every',
    intervalMs: (seconds ?? INTERVAL_S_DEFAULT) * 1000,
    noop: flags.noop ?? confdSettings.noop ?? false,
    syncOnly: flags.syncOnly ?? confdSettings.syncOnly ?? false,
    keepStageFile: flags.keepStageFile ?? false,
    skipsTlsVerification: flags.clientInsecure ?? confdSettings.clientInsecure ?? false,
    logLevel: levelOf(flags, confdSettings),
    warnings: collectWarnings(flags, confdSettings, path),
  }
}

/** confd reads its settings from a fixed path, whatever `--confdir` is. muster tries `--confdir` first. */
function settingsPath({ configFile, confdir }: RenderFlags): string {
  if (configFile !== undefined) return configFile
  const inConfdir = join(confdir ?? CONFDIR_DEFAULT, 'confd.toml')
  return existsSync(inConfdir) ? inConfdir : CONFIG_FILE_DEFAULT
}

function collectWarnings(flags: RenderFlags, confdSettings: ConfdSettings, path: string): readonly string[] {
  const warnings: string[] = []
  if (confdSettings.unknown.length > 0)
    warnings.push(`${path} has settings without effect: ${confdSettings.unknown.join(', ')}`)
  // confd 0.16 prefers the file's value, contrary to its documentation, so users may rely on that.
  for (const name of ['prefix', 'confdir', 'noop', 'interval'] as const) {
    const flagValue = flags[name]
    const setting = confdSettings[name]
    if (flagValue !== undefined && setting !== undefined && flagValue !== setting)
      warnings.push(`--${name} ${flagValue} is used, not ${name} = ${JSON.stringify(setting)} in ${path}`)
  }
  const ignoredFlagsGiven = IGNORED_FLAGS.filter((name) => new Option(`--${name} <VALUE>`).attributeName() in flags)
  if (ignoredFlagsGiven.length > 0) warnings.push(`no effect: --${ignoredFlagsGiven.join(', --')}`)
  if (flags.clientInsecure ?? confdSettings.clientInsecure)
    warnings.push('client-insecure: server certificates are not checked, so anybody can pretend to be a server')
  return warnings
}

/** Merges confd's connection settings into the global connection flags. */
async function connectionFlags(flags: RenderFlags, confdSettings: ConfdSettings): Promise<ConnectionFlags> {
  const nodes = await nodesOf(flags, confdSettings)
  const caFile = flags.clientCaKeys ?? flags.clientCakeys ?? flags.caFile ?? confdSettings.clientCaKeys
  const certFile = flags.clientCert ?? flags.certFile ?? confdSettings.clientCert
  const keyFile = flags.clientKey ?? flags.keyFile ?? confdSettings.clientKey
  const user = flags.username ?? confdSettings.username
  const password = flags.password ?? confdSettings.password
  return {
    ...flags,
    ...(nodes.length === 0 ? {} : { endpoints: nodes.join(','), findEndpoints: () => nodesOf(flags, confdSettings) }),
    ...(caFile === undefined ? {} : { caFile }),
    ...(certFile === undefined ? {} : { certFile }),
    ...(keyFile === undefined ? {} : { keyFile }),
    ...(user === undefined
      ? {}
      : { username: password === undefined || user.includes(':') ? user : `${user}:${password}` }),
  }
}

/** Returns an empty list if no confd setting selects the servers. */
async function nodesOf(flags: RenderFlags, confdSettings: ConfdSettings): Promise<readonly string[]> {
  if (flags.node !== undefined) return flags.node
  if (flags.endpoints !== undefined || flags.endpoint !== undefined || flags.peers !== undefined) return []
  const domain = flags.srvDomain ?? confdSettings.srvDomain
  const record =
    flags.srvRecord ?? confdSettings.srvRecord ?? (domain === undefined ? undefined : `_etcd._tcp.${domain}`)
  if (record !== undefined) {
    const scheme = flags.scheme ?? confdSettings.scheme ?? (hasTlsFiles(flags, confdSettings) ? 'https' : 'http')
    const found = await resolveSrv(record)
    return found.map(({ name, port }) => `${scheme}://${name.replace(/\.$/, '')}:${port}`)
  }
  return musterEnv('ENDPOINTS') === undefined ? confdSettings.nodes : []
}

function hasTlsFiles(flags: RenderFlags, confdSettings: ConfdSettings): boolean {
  const confdFiles = [
    flags.clientCaKeys,
    flags.clientCakeys,
    flags.clientCert,
    confdSettings.clientCaKeys,
    confdSettings.clientCert,
  ]
  return [...confdFiles, ...Object.values(tlsFilesOf(flags))].some((path) => path !== undefined)
}

function levelOf({ logLevel, quiet, verbose, debug }: RenderFlags, confdSettings: ConfdSettings): string {
  if (logLevel === undefined && debug === true) return 'debug'
  if (logLevel === undefined && quiet === true) return 'error'
  if (logLevel === undefined && verbose === true) return 'info'
  const level = logLevel ?? confdSettings.logLevel ?? 'info'
  const known = LEVELS[level.toLowerCase()]
  if (known !== undefined) return known
  throw new Error(`unknown log level ${level}: expected error, warn, info or debug`)
}
