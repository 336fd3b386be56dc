/**
 * One template resource: a TOML file of `conf.d`, with confd's fields and ours.
 *
 * Owns: their defaults, what is passed over with a warning and what is refused. Leaves to others: types of fields (fields), the
 * directory, what they ask for.
 */
import { join } from 'node:path'
import { dependsOnGroup } from '../../platform/replace-file.ts'
import { parseToml } from '../../platform/toml-text.ts'
import type { Wait } from './duration.ts'
import { Fields, fieldOf, wrong } from './fields.ts'
import { cleanPath } from './functions/glob.ts'
import { groupId, userId } from './owners.ts'

const COMMAND_MS_DEFAULT = 60_000
export const WAIT_DEFAULT: Wait = { minMs: 20, maxMs: 1_000 }

/** Whom to tell of a new file. Several may be given; they are told in this order. */
export interface ReloadRule {
  readonly command: string | undefined
  /** The signal for the process that the file names, the container, or the child. */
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
  /** Keys to follow, with the prefix; none: it is made when it is read. */
  readonly keys: readonly string[]
  /** Taken off the keys that the template sees. `/` for none. */
  readonly prefix: string
  /** Undefined: as the file has it, else 0644 less the umask, or 0600 with a login. */
  readonly mode: number | undefined
  /** Undefined: as the file has it, else those of this process. */
  readonly uid: number | undefined
  readonly gid: number | undefined
  readonly checkCommand: string | undefined
  readonly reload: ReloadRule
  readonly wait: Wait
  /** Keep the file before as `dest.bak`. */
  readonly backup: boolean
  /** Make the folder of `dest` if it is missing. */
  readonly makesFolder: boolean
  /** A key that is not there keeps the file as it is; otherwise it counts as empty. */
  readonly errorOnMissingKey: boolean
  /** How long a command may take. Milliseconds. */
  readonly commandMs: number
  /** What it says that has no effect, a sentence each. */
  readonly warnings: readonly string[]
}

export interface ResourceDefaults {
  /** `--confdir`. */
  readonly directory: string
  /** `--prefix`: instead of those of the resources. Empty: none. */
  readonly prefix: string
  /** `--wait`. */
  readonly wait: Wait | undefined
  /** There is a COMMAND, whom a `reload_signal` is for that names nobody. */
  readonly hasCommand: boolean
}

/** Takes the text of one resource. @throws RenderError; an error of the TOML parser. */
export function parseResource(name: string, text: string, defaults: ResourceDefaults): TemplateResource {
  const template = fieldOf(parseToml(text), 'template')
  if (typeof template !== 'object' || template === null || Array.isArray(template) || template instanceof Date) {
    throw wrong(name, 'the table [template] is missing')
  }
  const fields = new Fields(name, template as Record<string, unknown>)
  const warnings: string[] = []
  const ownPrefix = fields.text('prefix') ?? ''
  const prefix = cleanPath(`/${defaults.prefix || ownPrefix}`)
  /** A user of another machine or container: confd, since 0.12, does not even look at the name. */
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
    keys: fields.texts('keys').map((key) => cleanPath(`/${prefix}/${key}`)),
    prefix,
    mode: fields.mode('mode'),
    uid: fields.number('uid') ?? user,
    gid: fields.number('gid') ?? group,
    checkCommand: fields.text('check_cmd'),
    reload: {
      command: fields.text('reload_cmd'),
      signal: fields.signal('reload_signal'),
      pidFile: fields.text('reload_pid_file'),
      container: fields.text('reload_container'),
    },
    wait: fields.wait('wait') ?? defaults.wait ?? WAIT_DEFAULT,
    backup: fields.switch('backup') ?? false,
    makesFolder: fields.switch('create_dest_dirs') ?? false,
    errorOnMissingKey: fields.switch('error_on_missing_key') ?? true,
    commandMs: fields.duration('command_timeout') ?? COMMAND_MS_DEFAULT,
  }
  const { signal, pidFile, container } = resource.reload
  if (signal !== undefined && pidFile === undefined && container === undefined && !defaults.hasCommand) {
    const somebody = 'reload_pid_file, reload_container or a COMMAND after --'
    throw wrong(name, `reload_signal ${signal} has nothing to signal: expected ${somebody}`)
  }
  // It may be a misspelt check or mode.
  const [unknown] = fields.unknown()
  if (unknown !== undefined) throw wrong(name, `unknown field ${unknown}: correct or remove it`)
  if (fields.text('group') !== undefined && resource.gid === undefined && dependsOnGroup(resource.mode ?? 0))
    throw wrong(name, 'its group does not exist on this machine, so mode would let another group read the file')
  return { ...resource, warnings }
}
