/**
 * `muster role`: what roles may touch, as etcdctl does it.
 *
 * Owns: the six commands, their flags and sentences.
 */

import { isDeepStrictEqual } from 'node:util'
import type { Command } from 'commander'
import { createRole, deleteRole } from '../../../src/auth/procedures.ts'
import { printable } from '../../../src/platform/printable.ts'
import type { ConnectionFlags } from '../cli/connection.ts'
import { collect } from '../cli/go-values.ts'
import { hint } from '../cli/hints.ts'
import { print, printLine } from '../cli/output.ts'
import { acting, command, examples, group } from '../etcdctl/command.ts'
import { CommandFailed, STATUS } from '../etcdctl/failures.ts'
import { cleanPath } from '../etcdctl/go-url.ts'
import { AuthApi } from './auth-api.ts'
import { addAuthCommands } from './authentication.ts'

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
  command(role, 'remove', 'remove a role, and revoke it from its users', '<role>')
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
  addAuthCommands(program)
}

async function add(made: Command): Promise<void> {
  const name = nameIn(made)
  await using api = await AuthApi.open(made)
  const formerHolders = await createRole(api, name).catch((error: unknown) => {
    throw api.statusOf(error) === 409 || name === 'root'
      ? new CommandFailed(STATUS.wrong, `Role ${name} already exists`)
      : error
  })
  printLine(`Role ${name} created`)
  if (formerHolders.length > 0) hint(`an earlier role of this name was revoked from ${formerHolders.join(', ')}`)
}

async function get(made: Command): Promise<void> {
  const name = nameIn(made)
  await using api = await AuthApi.open(made)
  const { role = '', permissions } = (await api.request('GET', ['roles', name])) as RoleJson
  const lines = (patterns?: Patterns): readonly string[] => (patterns ?? []).map((one) => `\t${printable(one)}`)
  const { read, write } = permissions?.kv ?? {}
  print([`Role: ${printable(role)}`, 'KV Read:', ...lines(read), 'KV Write:', ...lines(write)].join('\n'))
}

async function list(made: Command): Promise<void> {
  if (made.args.length > 0) throw new CommandFailed(STATUS.wrong, 'No arguments accepted')
  await using api = await AuthApi.open(made)
  const { roles } = (await api.request('GET', ['roles'])) as { readonly roles?: readonly RoleJson[] | null }
  for (const { role = '' } of roles ?? []) printLine(role)
}

async function remove(made: Command): Promise<void> {
  const name = nameIn(made)
  await using api = await AuthApi.open(made)
  await deleteRole(api, name)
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
  const before = await api.request('GET', ['roles', name])
  const after = await api.request('PUT', ['roles', name], { role: name, permissions: NO_PERMISSIONS, [verb]: { kv } })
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

function nameIn(made: Command): string {
  const [name] = made.args
  if (name === undefined || made.args.length !== 1) {
    throw new CommandFailed(STATUS.wrong, 'Please provide a role name')
  }
  return name
}
