/**
 * `muster role` and `muster auth`: what roles may touch, and whether it counts, as etcdctl does it.
 *
 * Owns: the eight commands, their flags and sentences.
 */

import { isDeepStrictEqual } from 'node:util'
import type { Command } from 'commander'
import { printable } from '../../../src/platform/printable.ts'
import type { ConnectionFlags } from '../cli/connection.ts'
import { collect } from '../cli/go-values.ts'
import { hint } from '../cli/hints.ts'
import { print, printLine } from '../cli/output.ts'
import { acting, command, examples, group } from '../etcdctl/command.ts'
import { CommandFailed, STATUS } from '../etcdctl/failures.ts'
import { cleanPath } from '../etcdctl/go-url.ts'
import { AuthApi } from './auth-api.ts'

interface RoleFlags extends ConnectionFlags {
  readonly path?: readonly string[]
  readonly dir?: readonly string[]
  readonly read?: boolean
  readonly write?: boolean
  readonly readwrite?: boolean
}

/** Go writes a list that was never given as null. */
type Patterns = readonly string[] | null

interface RoleJson {
  readonly role?: string
  readonly permissions?: { readonly kv?: { readonly read?: Patterns; readonly write?: Patterns } }
}

const NO_PERMISSIONS = { kv: { read: null, write: null } }

/** Adds the commands. */
export function addRoleCommands(program: Command): void {
  const role = group(program, 'role', 'manage roles and their permissions')
  command(role, 'add', 'add a role', '<role>').addHelpText('after', examples('role add reader')).action(acting(add))
  command(role, 'get', 'show the permissions of a role', '<role>')
    .addHelpText('after', examples('role get reader'))
    .action(acting(get))
  command(role, 'list', 'list all roles').addHelpText('after', examples('role list')).action(acting(list))
  command(role, 'remove', 'remove a role', '<role>')
    .addHelpText('after', examples('role remove reader'))
    .action(acting(remove))
  for (const verb of ['grant', 'revoke'] as const) {
    command(
      role,
      verb,
      verb === 'grant' ? 'grant a role access to keys' : 'revoke the access of a role to keys',
      '<role>',
    )
      .option('--path <PATH>', 'a key, or a prefix that ends in *; may be repeated', collect)
      .option('--dir <PATH>', 'a directory and everything below it; may be repeated', collect)
      .option('--read', 'read access')
      .option('--write', 'write access')
      .option('--rw, --readwrite', 'read and write access')
      .addHelpText('after', examples(`role ${verb} reader --dir /services --read`))
      .action(acting((made) => changePermissions(made, verb)))
  }
  const auth = group(program, 'auth', 'enable or disable authentication')
  command(auth, 'enable', 'enable authentication; the user root must exist')
    .addHelpText(
      'after',
      `\nClients that do not log in have the role guest, which at first may read and write all keys.\n${examples('user add root', 'auth enable', "-u root role revoke guest --path '/*' --readwrite")}`,
    )
    .action(acting((made) => turn(made, true)))
  command(auth, 'disable', 'disable authentication: every client may do everything')
    .addHelpText('after', examples('-u root auth disable'))
    .action(acting((made) => turn(made, false)))
}

async function add(made: Command): Promise<void> {
  const name = nameIn(made)
  await using api = await AuthApi.open(made)
  const isThere = await api.read('roles', name).then(
    () => true,
    () => false,
  )
  if (isThere) throw new CommandFailed(STATUS.wrong, `Role ${name} already exists`)
  await api.change('PUT', 'roles', name, { role: name, permissions: NO_PERMISSIONS })
  printLine(`Role ${name} created`)
}

async function get(made: Command): Promise<void> {
  const name = nameIn(made)
  await using api = await AuthApi.open(made)
  const { role = '', permissions } = (await api.read('roles', name)) as RoleJson
  const lines = (patterns?: Patterns): readonly string[] => (patterns ?? []).map((one) => `\t${printable(one)}`)
  const { read, write } = permissions?.kv ?? {}
  print([`Role: ${printable(role)}`, 'KV Read:', ...lines(read), 'KV Write:', ...lines(write)].join('\n'))
}

async function list(made: Command): Promise<void> {
  if (made.args.length > 0) throw new CommandFailed(STATUS.wrong, 'No arguments accepted')
  await using api = await AuthApi.open(made)
  const { roles } = (await api.read('roles', '')) as { readonly roles?: readonly RoleJson[] | null }
  for (const { role = '' } of roles ?? []) printLine(role)
}

async function remove(made: Command): Promise<void> {
  const name = nameIn(made)
  await using api = await AuthApi.open(made)
  await api.change('DELETE', 'roles', name)
  printLine(`Role ${name} removed`)
}

async function changePermissions(made: Command, verb: 'grant' | 'revoke'): Promise<void> {
  const flags = made.opts<RoleFlags>()
  const below = (flags.dir ?? [])
    .map((path) => path.replace(/\/$/, ''))
    .flatMap((path) => (path === '' ? ['/*'] : [path, `${path}/*`]))
  const kv = rights(flags, [...new Set([...(flags.path ?? (flags.dir ? [] : [''])), ...below])].map(checkedPath))
  const name = nameIn(made)
  await using api = await AuthApi.open(made)
  const before = await api.read('roles', name)
  const after = await api.change('PUT', 'roles', name, { role: name, permissions: NO_PERMISSIONS, [verb]: { kv } })
  const unchanged = isDeepStrictEqual(before, after)
  printLine(
    `${unchanged ? `Role unchanged; already ${verb === 'grant' ? 'granted' : 'revoked'}` : ''}Role ${name} updated`,
  )
}

function checkedPath(path: string): string {
  if (path === '') throw new CommandFailed(STATUS.wrong, 'No path specified; please use `--path`')
  const clean = cleanPath(path)
  const canonical = path.endsWith('/') && clean !== '/' ? `${clean}/` : clean
  if (canonical === path) return path
  throw new CommandFailed(STATUS.wrong, `Not canonical path; please use \`--path=${canonical}\``)
}

function rights({ read, write, readwrite }: RoleFlags, paths: readonly string[]): object {
  if ([read, write, readwrite].filter((given) => given === true).length !== 1) {
    throw new CommandFailed(STATUS.wrong, 'Please specify exactly one of --read, --write or --readwrite')
  }
  return { read: write === true ? null : paths, write: read === true ? null : paths }
}

async function turn(made: Command, on: boolean): Promise<void> {
  if (made.args.length > 0) throw new CommandFailed(STATUS.wrong, 'No arguments accepted')
  await using api = await AuthApi.open(made)
  // Asked first: afterwards only root may read a role.
  const { read = [], write = [] } = on ? await rightsOfGuests(api) : {}
  await api.change(on ? 'PUT' : 'DELETE', 'enable', '')
  printLine(`Authentication ${on ? 'Enabled' : 'Disabled'}`)
  for (const path of new Set([...(write ?? []), ...(read ?? [])])) {
    const verbs = [...(read?.includes(path) ? ['read'] : []), ...(write?.includes(path) ? ['write'] : [])]
    const quoted = `'${path.replaceAll("'", `'\\''`)}'`
    hint(
      `guests (clients that do not log in) may still ${verbs.join(' and ')} ${path}. To stop that: muster -u root role revoke guest --path ${quoted} --${verbs.join('')}`,
    )
  }
}

/** If there is no role `guest` yet, enabling authentication creates it with access to all keys. */
async function rightsOfGuests(api: AuthApi): Promise<{ readonly read?: Patterns; readonly write?: Patterns }> {
  try {
    return ((await api.read('roles', 'guest')) as RoleJson).permissions?.kv ?? {}
  } catch (error) {
    if (error instanceof CommandFailed) return { read: ['/*'], write: ['/*'] }
    throw error
  }
}

function nameIn(made: Command): string {
  const [name] = made.args
  if (name === undefined || made.args.length !== 1) {
    throw new CommandFailed(STATUS.wrong, 'Please provide a role name')
  }
  return name
}
