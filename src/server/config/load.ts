/**
 * Loads a member's frozen configuration from arguments and environment, or returns the output and exit status instead.
 *
 * The order of precedence is: flags, `MUSTER_` variables, `ETCD_` variables, files, defaults. It has no side effects, and reads only the
 * config file that was named. For a member's folder, it also compares that with the copy in the data directory.
 */

import { existsSync, statSync } from 'node:fs'
import { dirname, join, resolve } from 'node:path'
import { FolderFile, MEMBER_FOLDER_KEY } from '../../member-folder/files.ts'
import { messageOf } from '../../platform/coded-error.ts'
import { packageVersion } from '../../platform/package-version.ts'
import { printable } from '../../platform/printable.ts'
import { readTextFile, TextError } from '../../platform/text-file.ts'
import { buildConfig } from './build.ts'
import { validateConfig, validateSettings } from './checks.ts'
import { parseCommandLine } from './command-line.ts'
import type { Config } from './config.ts'
import { type FileSettings, parseConfigFile, parseLegacyConfigFile } from './config-file.ts'
import { type EnvironmentVariables, readEnvironment } from './environment.ts'
import { examineFolder, readKeptFolder, startsFromKept } from './member-folder.ts'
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
export type ConfigLoadResult =
  { readonly config: Config; readonly warnings: readonly string[] } | { readonly exit: ExitResult }

/**
 * Loads the settings of a member.
 *
 * @param argv the arguments after the program's name
 * @param env usually `process.env`
 * @param readFile returns the text of a config file, and throws if it is missing.
 */
export function loadConfig(
  argv: readonly string[],
  env: EnvironmentVariables,
  readFile: ReadFile = readTextFile,
): ConfigLoadResult {
  const commandLine = parseCommandLine(argv)
  if (commandLine.kind === 'help') return { exit: { code: 0, stdout: commandLine.text } }
  if (commandLine.kind === 'version') return { exit: { code: 0, stdout: `musterd ${packageVersion()}\n` } }
  if (commandLine.kind === 'invalid') return { exit: usageFailure(commandLine.status, commandLine.message) }
  try {
    const variables = readEnvironment(env)
    const settings = new Map<string, OptionSetting>()
    for (const [flag, { variable, text }] of variables.settings) {
      settings.set(flag, { text, source: variable, fromFlag: false })
    }
    for (const [flag, text] of commandLine.flags) settings.set(flag, { text, source: `flag --${flag}`, fromFlag: true })

    const warnings = [
      ...commandLine.warnings,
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
    const path = isFolder(file.text) ? join(file.text, FolderFile.options) : file.text
    const parsed = parseConfigFile(path, readOrFail({ ...file, text: path }, readFile))
    if (parsed.isMemberFolder === true) {
      const accepted = keptOptions(new Map(settings), parsed, path, readFile) ?? parsed
      addFolder(settings, accepted.settings, dirname(path))
      return accepted.warnings
    }
    // An interrupted copy can leave an empty file, with which the member would start as a new cluster without TLS.
    if (path !== file.text && existsSync(join(file.text, FolderFile.manifest)))
      throw new LoadError(1, `${path} is incomplete: copy the member's folder again`)
    for (const [flag, setting] of settings) throwIfSecurityIgnored(flag, setting, parsed.settings.get(flag), path)
    const ignoredSources = [...settings.values()].filter((setting) => setting !== file).map(({ source }) => source)
    settings.clear()
    for (const [flag, setting] of parsed.settings) settings.set(flag, setting)
    return [...parsed.warnings, ...ignoredSources.map((source) => `${source} is ignored: ${file.text} says everything`)]
  }
  const legacyFile = settings.get('config')
  if (legacyFile === undefined || legacyFile.text === '') return []
  const parsed = parseLegacyConfigFile(legacyFile.text, readOrFail(legacyFile, readFile))
  for (const [flag, setting] of parsed.settings) if (!settings.has(flag)) settings.set(flag, setting)
  return parsed.warnings
}

/** The options that the member accepted last, if it refuses the folder. Older options could turn TLS or logins off again. */
function keptOptions(
  settings: Map<string, OptionSetting>,
  offered: FileSettings,
  path: string,
  readFile: ReadFile,
): FileSettings | undefined {
  addFolder(settings, offered.settings, dirname(path))
  const kept = readKeptFolder(settings.get('data-dir')?.text ?? '', readFile)
  if (kept === undefined || !startsFromKept(examineFolder(dirname(path), kept, undefined, readFile).refusal))
    return undefined
  return parseConfigFile(path, kept.files[FolderFile.options] ?? '')
}

/**
 * Adds the settings of a member's folder from `muster init`. The folder can be moved, so its paths are relative to it. Flags and `MUSTER_`
 * variables override it. It overrides `ETCD_` variables, since the Docker image and the systemd unit keep their defaults in those.
 */
function addFolder(
  settings: Map<string, OptionSetting>,
  fileSettings: ReadonlyMap<string, OptionSetting>,
  folder: string,
): void {
  const paths = OPTION_ROWS.filter(([, { placeholder }]) => placeholder === 'FILE' || placeholder === 'DIR')
  settings.delete('config-file')
  settings.set(MEMBER_FOLDER_KEY, { text: resolve(folder), source: folder, fromFlag: false })
  for (const [flag, setting] of fileSettings) {
    const given = settings.get(flag)
    if (given?.source.startsWith('ETCD_') === false) continue
    const isPath = paths.some(([, option]) => option.flag === flag)
    const fileSetting = isPath ? { ...setting, text: resolve(folder, setting.text) } : setting
    if (given !== undefined) throwIfSecurityIgnored(flag, given, fileSetting, join(folder, FolderFile.options))
    settings.set(flag, fileSetting)
  }
  if (!settings.has('data-dir')) settings.set('data-dir', { text: dataDirOf(folder), source: folder, fromFlag: false })
}

/** @param fileSetting The setting that replaces `given`, if any. */
function throwIfSecurityIgnored(
  flag: string,
  given: OptionSetting,
  fileSetting: OptionSetting | undefined,
  path: string,
): void {
  if (!isSecuritySetting(flag, given.text) || given.text === fileSetting?.text) return
  if (parseSwitch(given.text) === true && parseSwitch(fileSetting?.text ?? '') === true) return
  throw new LoadError(1, `${given.source} would be ignored beside ${path}: move it into that file, or remove it`)
}

/**
 * The systemd unit sets the package's data directory in a variable. A restore run from a shell lacks that variable, and must find the same
 * directory.
 */
function dataDirOf(folder: string): string {
  const folderDataDir = resolve(folder, 'data')
  return folderDataDir === '/etc/musterd/data' && !isFolder(folderDataDir) && isFolder(PACKAGE_DATA_DIR)
    ? PACKAGE_DATA_DIR
    : folderDataDir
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
