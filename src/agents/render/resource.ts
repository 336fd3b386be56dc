/**
 * Parses one template resource: a TOML file in `conf.d`, with confd's fields and muster's.
 *
 * It applies defaults, and decides which problems are warnings and which are errors. `fields.ts` checks the types.
 */
import { join } from 'node:path'
import { isReadableOnlyByGroup } from '../../platform/replace-file.ts'
import { parseToml } from '../../platform/toml-text.ts'
import type { DebounceWait } from '../feeds/duration.ts'
import { configError, fieldOf, TomlFields } from './fields.ts'
import { cleanPath } from './functions/glob.ts'
import { groupId, userId } from './owners.ts'

const COMMAND_TIMEOUT_MS_DEFAULT = 60_000
export const WAIT_DEFAULT: DebounceWait = { minMs: 20, maxMs: 1_000 }

/** The ways to notify a program of a new file. If several are set, they are used in this order. */
export interface ReloadRule {
  readonly command: string | undefined
  /** The signal for the process in `pidFile`, the container, or the child. */
  readonly signal: NodeJS.Signals | undefined
  readonly pidFile: string | undefined
  readonly container: string | undefined
}

/** One template and its file. */
export interface TemplateResource {
  /** The TOML file, relative to `conf.d`: its name in the log and the status. */
  readonly name: string
  /** Path of the template. */
  readonly src: string
  readonly dest: string
  /** The keys to follow, including the prefix. If there are none, the file is rendered only when the resource is loaded. */
  readonly keys: readonly string[]
  /** Removed from the keys that the template sees. `/` if there is no prefix. */
  readonly prefix: string
  /** If undefined, an existing file keeps its mode. A new file gets 0644 minus the umask, or 0600 if the agent has a login. */
  readonly mode: number | undefined
  /** If undefined, an existing file keeps its owner. A new file gets this process's user and group. */
  readonly uid: number | undefined
  readonly gid: number | undefined
  readonly checkCommand: string | undefined
  readonly reload: ReloadRule
  readonly wait: DebounceWait
  /** Keep the previous file as `dest.bak`. */
  readonly backup: boolean
  /** Make the folder of `dest` if it is missing. */
  readonly createsDestDirs: boolean
  /** If true, a missing key is an error and the file stays unchanged. Otherwise the key counts as empty. */
  readonly errorOnMissingKey: boolean
  /** The timeout of each command. */
  readonly commandTimeoutMs: number
  /** One message for each setting that has no effect. */
  readonly warnings: readonly string[]
}

export interface ResourceDefaults {
  /** `--confdir`. */
  readonly directory: string
  /** `--prefix`, which overrides the resources' own prefixes unless it is empty. */
  readonly prefix: string
  /** `--wait`. */
  readonly wait: DebounceWait | undefined
  /** There is a COMMAND, which receives a `reload_signal` that has no other recipient. */
  readonly hasCommand: boolean
}

/** Parses the text of one resource. @throws RenderError; an error of the TOML parser. */
export function parseResource(name: string, text: string, defaults: ResourceDefaults): TemplateResource {
  const template = fieldOf(parseToml(text), 'template')
  if (typeof template !== 'object' || template === null || Array.isArray(template) || template instanceof Date) {
    throw configError(name, 'the table [template] is missing')
  }
  const fields = new TomlFields(name, template as Record<string, unknown>)
  const warnings: string[] = []
  const ownPrefix = fields.text('prefix') ?? ''
  const prefix = cleanPath(`/${defaults.prefix || ownPrefix}`)
  /** An unknown name is only a warning. It may belong to another machine or container, and confd has ignored the name since 0.12. */
  const idOf = (field: string, find: (name: string) => number | undefined): number | undefined => {
    const owner = fields.text(field)
    const id = owner === undefined ? undefined : find(owner)
    if (owner !== undefined && id === undefined)
      warnings.push(`${field} "${owner}" does not exist on this machine: the file keeps its ${field}`)
    return id
  }
  const user = idOf('owner', userId)
  const group = idOf('group', groupId)
  const resource = {
    name,
    src: join(defaults.directory, 'templates', fields.required('src')),
    dest: fields.required('dest'),
    keys: fields.textList('keys').map((key) => cleanPath(`/${prefix}/${key}`)),
    prefix,
    mode: fields.mode('mode'),
    uid: fields.ownerId('uid') ?? user,
    gid: fields.ownerId('gid') ?? group,
    checkCommand: fields.text('check_cmd'),
    reload: {
      command: fields.text('reload_cmd'),
      signal: fields.signal('reload_signal'),
      pidFile: fields.text('reload_pid_file'),
      container: fields.text('reload_container'),
    },
    wait: fields.debounceWait('wait') ?? defaults.wait ?? WAIT_DEFAULT,
    backup: fields.boolean('backup') ?? false,
    createsDestDirs: fields.boolean('create_dest_dirs') ?? false,
    errorOnMissingKey: fields.boolean('error_on_missing_key') ?? true,
    commandTimeoutMs: fields.duration('command_timeout') ?? COMMAND_TIMEOUT_MS_DEFAULT,
  }
  const { signal, pidFile, container } = resource.reload
  if (signal !== undefined && pidFile === undefined && container === undefined && !defaults.hasCommand) {
    const expectedTargets = 'reload_pid_file, reload_container or a COMMAND after --'
    throw configError(name, `reload_signal ${signal} has nothing to signal: expected ${expectedTargets}`)
  }
  // An unknown field is an error, because it may be a misspelt `check_cmd` or `mode`.
  const [unknown] = fields.unknownFields()
  if (unknown !== undefined) throw configError(name, `unknown field ${unknown}: correct or remove it`)
  if (fields.text('group') !== undefined && resource.gid === undefined && isReadableOnlyByGroup(resource.mode ?? 0))
    throw configError(name, 'its group does not exist on this machine, so mode would let another group read the file')
  return { ...resource, warnings }
}
