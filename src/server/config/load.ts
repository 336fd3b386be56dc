/**
 * Loads a member's frozen configuration from arguments and environment, or returns the output and exit status instead.
 *
 * The order of precedence is: flags, `MUSTER_` variables, `ETCD_` variables, files, defaults. It has no side effects, and reads only the
 * config file that was named.
 */

import { statSync } from 'node:fs'
import { dirname, join, resolve } from 'node:path'
import { messageOf } from '../../platform/coded-error.ts'
import { packageVersion } from '../../platform/package-version.ts'
import { printable } from '../../platform/printable.ts'
import { readTextFile, TextError } from '../../platform/text-file.ts'
import { buildConfig } from './build.ts'
import { validateConfig, validateSettings } from './checks.ts'
import { parseCommandLine } from './command-line.ts'
import type { Config } from './config.ts'
import { FOLDER_FILE, FOLDER_KEY, parseConfigFile, parseOldConfigFile } from './config-file.ts'
import { type EnvironmentVariables, readEnvironment } from './environment.ts'
import { normalizeSettings } from './normalize.ts'
import { isSecuritySetting, OPTION_ROWS } from './options.ts'
import { LoadError, type OptionSetting } from './settings.ts'
import { parseSwitch } from './switch.ts'

/** The text to print, and the exit status. */
export interface ExitResult {
  readonly code: 0 | 1 | 2
  readonly stdout?: string
  readonly stderr?: string
}

/** Hundreds of times more than all options need. A larger file would take seconds to parse. */
const FILE_CHARS_MAX = 256 * 1024

const PACKAGE_DATA_DIR = '/var/lib/musterd'

type ReadFile = (path: string) => string

/** `warnings` are messages for the log, in no particular order. */
export type LoadResult =
  | { readonly config: Config; readonly warnings: readonly string[] }
  | { readonly exit: ExitResult }

/**
 * Loads the settings of a member.
 *
 * @param argv the words after the program's name
 * @param env usually `process.env`
 * @param readFile the text of a file of options; throws when there is none.
 */
export function loadConfig(
  argv: readonly string[],
  env: EnvironmentVariables,
  readFile: ReadFile = readTextFile,
): LoadResult {
  const line = parseCommandLine(argv)
  if (line.kind === 'help') return { exit: { code: 0, stdout: line.text } }
  if (line.kind === 'version') return { exit: { code: 0, stdout: `musterd ${packageVersion()}\n` } }
  if (line.kind === 'invalid') return { exit: usageFailure(line.status, line.message) }
  try {
    const variables = readEnvironment(env)
    const settings = new Map<string, OptionSetting>()
    for (const [flag, { variable, text }] of variables.settings) {
      settings.set(flag, { text, source: variable, fromFlag: false })
    }
    for (const [flag, text] of line.flags) settings.set(flag, { text, source: `flag --${flag}`, fromFlag: true })

    const warnings = [
      ...line.warnings,
      ...variables.warnings,
      ...addFile(settings, readFile),
      ...normalizeSettings(settings),
    ]
    const contradiction = validateSettings(settings)
    if (contradiction !== undefined) throw new LoadError(1, contradiction)
    const config = buildConfig(settings)
    const violation = validateConfig(config)
    if (violation !== undefined) throw new LoadError(1, violation)
    return { config: deepFreeze(config), warnings }
  } catch (error) {
    if (!(error instanceof LoadError)) throw error
    return { exit: usageFailure(error.exitCode, error.message) }
  }
}

/**
 * Adds the settings of a config file. As in etcd 3, a YAML file replaces all other settings, since one leftover environment variable beside
 * it would be hard to trace. The TOML of etcd 0.4 has the lowest precedence.
 */
function addFile(settings: Map<string, OptionSetting>, readFile: ReadFile): readonly string[] {
  const file = settings.get('config-file')
  if (file !== undefined && file.text !== '') {
    const path = isFolder(file.text) ? join(file.text, FOLDER_FILE) : file.text
    const parsed = parseConfigFile(path, readOrFail({ ...file, text: path }, readFile))
    if (parsed.isMemberFolder === true) {
      addFolder(settings, parsed.settings, dirname(path))
      return parsed.warnings
    }
    for (const [flag, setting] of settings) throwIfSecurityIgnored(flag, setting, parsed.settings.get(flag), path)
    const others = [...settings.values()].filter((setting) => setting !== file).map(({ source }) => source)
    settings.clear()
    for (const [flag, setting] of parsed.settings) settings.set(flag, setting)
    return [...parsed.warnings, ...others.map((source) => `${source} is ignored: ${file.text} says everything`)]
  }
  const old = settings.get('config')
  if (old === undefined || old.text === '') return []
  const parsed = parseOldConfigFile(old.text, readOrFail(old, readFile))
  for (const [flag, setting] of parsed.settings) if (!settings.has(flag)) settings.set(flag, setting)
  return parsed.warnings
}

/**
 * A member's folder can be moved, so its paths are relative to it. Flags and `MUSTER_` variables override it. It overrides `ETCD_`
 * variables, since the image and the systemd unit keep their defaults in those.
 */
function addFolder(
  settings: Map<string, OptionSetting>,
  fileSettings: ReadonlyMap<string, OptionSetting>,
  folder: string,
): void {
  const paths = OPTION_ROWS.filter(([, { placeholder }]) => placeholder === 'FILE' || placeholder === 'DIR')
  settings.delete('config-file')
  settings.set(FOLDER_KEY, { text: resolve(folder), source: folder, fromFlag: false })
  for (const [flag, setting] of fileSettings) {
    const given = settings.get(flag)
    if (given?.source.startsWith('ETCD_') === false) continue
    const isPath = paths.some(([, option]) => option.flag === flag)
    const winner = isPath ? { ...setting, text: resolve(folder, setting.text) } : setting
    if (given !== undefined) throwIfSecurityIgnored(flag, given, winner, join(folder, FOLDER_FILE))
    settings.set(flag, winner)
  }
  if (!settings.has('data-dir')) settings.set('data-dir', { text: dataDirOf(folder), source: folder, fromFlag: false })
}

/** @param winner The file's setting that replaces `given`, if any. */
function throwIfSecurityIgnored(
  flag: string,
  given: OptionSetting,
  winner: OptionSetting | undefined,
  path: string,
): void {
  if (!isSecuritySetting(flag, given.text) || given.text === winner?.text) return
  if (parseSwitch(given.text) === true && parseSwitch(winner?.text ?? '') === true) return
  throw new LoadError(1, `${given.source} would be ignored beside ${path}: move it into that file, or remove it`)
}

/**
 * The systemd unit sets the package's data directory in a variable. A restore run from a shell lacks that variable, and must find the same
 * directory.
 */
function dataDirOf(folder: string): string {
  const own = resolve(folder, 'data')
  return own === '/etc/musterd/data' && !isFolder(own) && isFolder(PACKAGE_DATA_DIR) ? PACKAGE_DATA_DIR : own
}

function isFolder(path: string): boolean {
  try {
    return statSync(path).isDirectory()
  } catch {
    // The error is reported when the file is read.
    return false
  }
}

function readOrFail({ text: path, source }: OptionSetting, readFile: ReadFile): string {
  try {
    const text = readFile(path)
    if (text.length <= FILE_CHARS_MAX) return text
    throw new TextError(`has ${text.length} characters, and a file of options has ${FILE_CHARS_MAX} at most`)
  } catch (error) {
    const file = error instanceof TextError ? `${path} ` : ''
    throw new LoadError(1, `cannot read the file of ${source}: ${file}${messageOf(error)}`, error)
  }
}

function usageFailure(code: 1 | 2, message: string): ExitResult {
  return { code, stderr: `musterd: ${printable(message)}\nRun 'musterd --help' for the options.\n` }
}

function deepFreeze<T extends object>(value: T): T {
  for (const inner of Object.values(value)) if (typeof inner === 'object' && inner !== null) deepFreeze(inner)
  return Object.freeze(value)
}
