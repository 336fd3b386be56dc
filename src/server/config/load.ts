/**
 * From words and variables to the frozen settings of one member, or to what to print and with which status to end.
 *
 * Owns: the order of precedence: flags, `MUSTER_` variables, `ETCD_` variables, files, defaults. Touches neither the process
 * nor the network, and of the disk only the file of options that was asked for.
 */

import { statSync } from 'node:fs'
import { dirname, join, resolve } from 'node:path'
import { messageOf } from '../../platform/coded-error.ts'
import { packageVersion } from '../../platform/package-version.ts'
import { printable } from '../../platform/printable.ts'
import { readTextFile, TextError } from '../../platform/text-file.ts'
import { buildConfig } from './build.ts'
import { brokenRule, brokenSettings } from './checks.ts'
import { parseCommandLine } from './command-line.ts'
import type { Config } from './config.ts'
import { FOLDER_FILE, FOLDER_KEY, parseConfigFile, parseOldConfigFile } from './config-file.ts'
import { type Environment, readEnvironment } from './environment.ts'
import { asksForProtection, OPTION_ROWS } from './options.ts'
import { LoadError, type Setting } from './settings.ts'
import { settle } from './settle.ts'
import { parseSwitch } from './switch.ts'

/** What to print, and the status to end with. */
export interface Exit {
  readonly code: 0 | 1 | 2
  readonly stdout?: string
  readonly stderr?: string
}

/** Hundreds of times what all options need; more would take seconds to parse. */
const FILE_CHARS_MAX = 256 * 1024

const PACKAGE_DATA = '/var/lib/musterd'

type ReadFile = (path: string) => string

/** `warnings` are sentences for the log, in no order that matters. */
export type Loaded = { readonly config: Config; readonly warnings: readonly string[] } | { readonly exit: Exit }

/**
 * Loads the settings of a member.
 *
 * @param argv the words after the program's name
 * @param env usually `process.env`
 * @param readFile the text of a file of options; throws when there is none.
 */
export function loadConfig(argv: readonly string[], env: Environment, readFile: ReadFile = readTextFile): Loaded {
  const line = parseCommandLine(argv)
  if (line.kind === 'help') return { exit: { code: 0, stdout: line.text } }
  if (line.kind === 'version') return { exit: { code: 0, stdout: `musterd ${packageVersion()}\n` } }
  if (line.kind === 'wrong') return { exit: failure(line.status, line.message) }
  try {
    const variables = readEnvironment(env)
    const settings = new Map<string, Setting>()
    for (const [flag, { variable, text }] of variables.settings) {
      settings.set(flag, { text, source: variable, fromFlag: false })
    }
    for (const [flag, text] of line.flags) settings.set(flag, { text, source: `flag --${flag}`, fromFlag: true })

    const warnings = [...line.warnings, ...variables.warnings, ...addFile(settings, readFile), ...settle(settings)]
    const contradiction = brokenSettings(settings)
    if (contradiction !== undefined) throw new LoadError(1, contradiction)
    const config = buildConfig(settings)
    const broken = brokenRule(config)
    if (broken !== undefined) throw new LoadError(1, broken)
    return { config: deepFreeze(config), warnings }
  } catch (error) {
    if (!(error instanceof LoadError)) throw error
    return { exit: failure(error.exitCode, error.message) }
  }
}

/**
 * What a file of options adds. The YAML of etcd 3 stands alone, as there: a file that is nearly all of the settings, with one
 * left in some environment, is a riddle. The TOML of etcd 0.4 comes last.
 */
function addFile(settings: Map<string, Setting>, readFile: ReadFile): readonly string[] {
  const file = settings.get('config-file')
  if (file !== undefined && file.text !== '') {
    const path = isFolder(file.text) ? join(file.text, FOLDER_FILE) : file.text
    const read = parseConfigFile(path, readOrFail({ ...file, text: path }, readFile))
    if (read.isOfFolder === true) {
      addFolder(settings, read.settings, dirname(path))
      return read.warnings
    }
    for (const [flag, setting] of settings) refuseLostProtection(flag, setting, read.settings.get(flag), path)
    const others = [...settings.values()].filter((setting) => setting !== file).map(({ source }) => source)
    settings.clear()
    for (const [flag, setting] of read.settings) settings.set(flag, setting)
    return [...read.warnings, ...others.map((source) => `${source} is ignored: ${file.text} says everything`)]
  }
  const old = settings.get('config')
  if (old === undefined || old.text === '') return []
  const read = parseOldConfigFile(old.text, readOrFail(old, readFile))
  for (const [flag, setting] of read.settings) if (!settings.has(flag)) settings.set(flag, setting)
  return read.warnings
}

/**
 * A member's folder can be moved, so its paths are relative to it. Flags and `MUSTER_` variables come before it. `ETCD_` variables come
 * after it, since the image and the systemd unit keep their defaults in those.
 */
function addFolder(settings: Map<string, Setting>, ofFile: ReadonlyMap<string, Setting>, folder: string): void {
  const paths = OPTION_ROWS.filter(([, { placeholder }]) => placeholder === 'FILE' || placeholder === 'DIR')
  settings.delete('config-file')
  settings.set(FOLDER_KEY, { text: resolve(folder), source: folder, fromFlag: false })
  for (const [flag, setting] of ofFile) {
    const given = settings.get(flag)
    if (given?.source.startsWith('ETCD_') === false) continue
    const isPath = paths.some(([, option]) => option.flag === flag)
    const winner = isPath ? { ...setting, text: resolve(folder, setting.text) } : setting
    if (given !== undefined) refuseLostProtection(flag, given, winner, join(folder, FOLDER_FILE))
    settings.set(flag, winner)
  }
  if (!settings.has('data-dir')) settings.set('data-dir', { text: dataDirOf(folder), source: folder, fromFlag: false })
}

/** @param winner What the file says instead of `given`, if anything. */
function refuseLostProtection(flag: string, given: Setting, winner: Setting | undefined, path: string): void {
  if (!asksForProtection(flag, given.text) || given.text === winner?.text) return
  if (parseSwitch(given.text) === true && parseSwitch(winner?.text ?? '') === true) return
  throw new LoadError(1, `${given.source} would be ignored beside ${path}: move it into that file, or remove it`)
}

/** The unit names the package's data directory in a variable. A restore from a shell lacks that, and must find the same place. */
function dataDirOf(folder: string): string {
  const own = resolve(folder, 'data')
  return own === '/etc/musterd/data' && !isFolder(own) && isFolder(PACKAGE_DATA) ? PACKAGE_DATA : own
}

function isFolder(path: string): boolean {
  try {
    return statSync(path).isDirectory()
  } catch {
    // Reading it says what is wrong.
    return false
  }
}

function readOrFail({ text: path, source }: Setting, readFile: ReadFile): string {
  try {
    const text = readFile(path)
    if (text.length <= FILE_CHARS_MAX) return text
    throw new TextError(`has ${text.length} characters, and a file of options has ${FILE_CHARS_MAX} at most`)
  } catch (error) {
    const file = error instanceof TextError ? `${path} ` : ''
    throw new LoadError(1, `cannot read the file of ${source}: ${file}${messageOf(error)}`, error)
  }
}

function failure(code: 1 | 2, message: string): Exit {
  return { code, stderr: `musterd: ${printable(message)}\nRun 'musterd --help' for the options.\n` }
}

function deepFreeze<T extends object>(value: T): T {
  for (const inner of Object.values(value)) if (typeof inner === 'object' && inner !== null) deepFreeze(inner)
  return Object.freeze(value)
}
