/**
 * Parses config files: the YAML of etcd 3 (`--config-file`) and the TOML of etcd 0.4 (`-config`).
 *
 * The result is the text of flags, which goes through the same parsers as the command line. `load.ts` reads the file and decides its
 * precedence.
 */
import { MEMBER_FOLDER_KEY } from '../../member-folder/files.ts'
import { messageOf } from '../../platform/coded-error.ts'
import { parseToml } from '../../platform/toml-text.ts'
import { readYaml } from '../../platform/yaml-text.ts'
import { obsoleteFlag } from './obsolete.ts'
import { OPTION_ROWS } from './options.ts'
import { LoadError, type OptionSetting } from './settings.ts'

/** The settings in a file, by flag, and warnings about unknown keys. */
export interface FileSettings {
  readonly settings: ReadonlyMap<string, OptionSetting>
  readonly warnings: readonly string[]
  /** The file has `member-folder: true`, as the files from `muster init` do. */
  readonly isMemberFolder?: boolean
}

/** The sections of the YAML form, with the mapping from their keys to flags. */
const SECTIONS: Readonly<
  Record<string, { readonly prefix: string; readonly names: Readonly<Record<string, string>> }>
> = {
  'client-transport-security': {
    prefix: '',
    names: { 'crl-file': 'client-crl-file', 'allowed-hostname': 'client-cert-allowed-hostname' },
  },
  'peer-transport-security': {
    prefix: 'peer-',
    names: { 'allowed-cn': 'peer-cert-allowed-cn', 'allowed-hostname': 'peer-cert-allowed-hostname' },
  },
}

/** Reads the YAML form. Throws a LoadError with one sentence. */
export function parseConfigFile(path: string, text: string): FileSettings {
  // Scalars stay text, so that `off` and `1e3` are parsed like flag values. `null` and `~` mean no value.
  const root = expectTable(
    path,
    parseOrThrow(path, () => readYaml(text, { schema: 'failsafe', customTags: ['null'] }).toJS() ?? {}),
  )
  const pairs: [string, unknown][] = []
  // etcd accepts keys in any letter case.
  for (const [rawKey, value] of Object.entries(root)) {
    const key = rawKey.toLowerCase()
    const section = SECTIONS[key]
    if (section === undefined) pairs.push([key, value])
    else {
      for (const [rawInnerKey, innerValue] of Object.entries(
        expectTable(path, value === '' || value === null ? {} : value),
      )) {
        const inner = rawInnerKey.toLowerCase()
        const flag = section.names[inner] ?? section.prefix + inner
        // All keys in these sections are security settings, so a misspelt key is an error and not a warning.
        if (!isKnown(flag) && !['', 'false'].includes(textOf(innerValue) ?? 'a table'))
          throw new LoadError(1, `unrecognized key ${inner} under ${key} in ${path}: correct it, or remove it`)
        pairs.push([flag, innerValue])
      }
    }
  }
  const flags = pairs.filter(([key]) => key !== MEMBER_FOLDER_KEY)
  const parsed = settingsOf(
    path,
    flags.map(([flag, value]) => [flag, normalizeBoolean(flag, value)]),
  )
  return pairs.some(([key, value]) => key === MEMBER_FOLDER_KEY && value === 'true')
    ? { ...parsed, isMemberFolder: true }
    : parsed
}

/** YAML has more spellings of true and false than flags have. */
function normalizeBoolean(flag: string, value: unknown): unknown {
  const row = OPTION_ROWS.find(([, option]) => option.flag === flag)
  if (row?.[1].kind !== 'switch' || typeof value !== 'string') return value
  if (/^(y|yes|on)$/i.test(value)) return 'true'
  return /^(n|no|off)$/i.test(value) ? 'false' : value
}

/** Reads the TOML form: underscores for hyphens, and the sections `peer` and `cluster`. Throws a LoadError with one sentence. */
export function parseLegacyConfigFile(path: string, text: string): FileSettings {
  const root = expectTable(
    path,
    parseOrThrow(path, () => parseToml(text)),
  )
  const pairs: [string, unknown][] = []
  for (const [key, value] of Object.entries(root)) {
    const flag = OLD_NAMES[key] ?? key.replaceAll('_', '-')
    if (key !== 'peer' && key !== 'cluster') pairs.push([flag, value])
    else
      for (const [inner, innerValue] of Object.entries(expectTable(path, value))) {
        pairs.push([`${key}-${inner.replaceAll('_', '-')}`, innerValue])
      }
  }
  return settingsOf(path, pairs)
}

const OLD_NAMES: Readonly<Record<string, string>> = {
  verbose: 'v',
  very_verbose: 'vv',
  very_very_verbose: 'vvv',
  cpu_profile_file: 'cpuprofile',
}

function settingsOf(path: string, pairs: readonly (readonly [string, unknown])[]): FileSettings {
  const settings = new Map<string, OptionSetting>()
  const warnings: string[] = []
  for (const [flag, value] of pairs) {
    if (!isKnown(flag)) {
      warnings.push(`unrecognized key ${flag} in ${path}`)
      continue
    }
    const text = textOf(value)
    if (text === undefined) throw new LoadError(1, `cannot read ${path}: ${flag} must be a value or a list of values`)
    if (text !== '') settings.set(flag, { text, source: `${flag} in ${path}`, fromFlag: false })
  }
  return { settings, warnings }
}

function isKnown(flag: string): boolean {
  return obsoleteFlag(flag) !== undefined || OPTION_ROWS.some(([, option]) => option.flag === flag)
}

/** Returns undefined if the value is neither a scalar nor a list of scalars. */
function textOf(value: unknown): string | undefined {
  if (value === null) return ''
  if (Array.isArray(value)) {
    return value.every((item) => typeof item !== 'object') ? value.map(String).join(',') : undefined
  }
  return typeof value === 'object' ? undefined : String(value)
}

function expectTable(path: string, value: unknown): Readonly<Record<string, unknown>> {
  if (typeof value === 'object' && value !== null && !Array.isArray(value)) return value as Record<string, unknown>
  throw new LoadError(1, `cannot read ${path}: want keys and values`)
}

function parseOrThrow(path: string, parse: () => unknown): unknown {
  try {
    return parse()
  } catch (error) {
    const [reason] = messageOf(error).split('\n')
    throw new LoadError(1, `cannot read ${path}: ${reason}`, error)
  }
}
