/**
 * `muster role`: manages roles and their permissions, with etcdctl's flags and messages.
 */

import { isDeepStrictEqual } from 'node:util'
import type { Command } from 'commander'
import { createRole, deleteRole, patternMistake } from '../../../src/auth/procedures.ts'
import { printable } from '../../../src/platform/printable.ts'
import type { ConnectionFlags } from '../cli/connection.ts'
import { collectRepeated } from '../cli/go-values.ts'
import { printHint } from '../cli/hints.ts'
import { print, printLine } from '../cli/output.ts'
import { addCommandGroup, addEtcdctlCommand, etcdctlAction, formatExamples } from '../etcdctl/command.ts'
import { CommandFailed, ETCDCTL_EXIT } from '../etcdctl/failures.ts'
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

/** Go writes a nil slice as null. */
type PatternListJson = readonly string[] | null

interface RoleJson {
  readonly role?: string
  readonly permissions?: { readonly kv?: { readonly read?: PatternListJson; readonly write?: PatternListJson } }
}

const NO_PERMISSIONS = { kv: { read: null, write: null } }

export function addRoleCommands(program: Command): void {
  const role = addCommandGroup(program, 'role', 'manage roles and their permissions')
  addEtcdctlCommand(role, 'add', 'add a role', '<role>')
    .addHelpText('after', formatExamples('role add reader'))
    .action(etcdctlAction(add))
  addEtcdctlCommand(role, 'get', 'show the permissions of a role', '<role>')
    .addHelpText('after', formatExamples('role get reader'))
    .action(etcdctlAction(get))
  addEtcdctlCommand(role, 'list', 'list all roles')
    .addHelpText('after', formatExamples('role list'))
    .action(etcdctlAction(list))
  addEtcdctlCommand(role, 'remove', 'remove a role, and revoke it from its users', '<role>')
    .addHelpText('after', formatExamples('role remove reader'))
    .action(etcdctlAction(remove))
  for (const verb of ['grant', 'revoke'] as const) {
    addEtcdctlCommand(
      role,
      verb,
      verb === 'grant' ? 'grant a role access to keys' : 'revoke the access of a role to keys',
      '<role>',
    )
      .option('--path <PATH>', 'a key, or a prefix that ends in *; may be repeated', collectRepeated)
      .option('--dir <PATH>', 'a directory and everything below it; may be repeated', collectRepeated)
      .option('--read', 'read access')
      .option('--write', 'write access')
      .option('--rw, --readwrite', 'read and write access')
      .addHelpText('after', formatExamples(`role ${verb} reader --dir /services --read`))
      .action(etcdctlAction((cmd) => changePermissions(cmd, verb)))
  }
  addAuthCommands(program)
}

async function add(cmd: Command): Promise<void> {
  const name = roleNameArg(cmd)
  await using api = await AuthApi.open(cmd)
  const formerHolders = await createRole(api, name).catch((error: unknown) => {
    throw api.statusOf(error) === 409 || name === 'root'
      ? new CommandFailed(ETCDCTL_EXIT.error, `Role ${name} already exists`)
      : error
  })
  printLine(`Role ${name} created`)
  if (formerHolders.length > 0) printHint(`an earlier role of this name was revoked from ${formerHolders.join(', ')}`)
}

async function get(cmd: Command): Promise<void> {
  const name = roleNameArg(cmd)
  await using api = await AuthApi.open(cmd)
  const { role = '', permissions } = (await api.request('GET', ['roles', name])) as RoleJson
  const lines = (patterns?: PatternListJson): readonly string[] => (patterns ?? []).map((one) => `\t${printable(one)}`)
  const { read, write } = permissions?.kv ?? {}
  print([`Role: ${printable(role)}`, 'KV Read:', ...lines(read), 'KV Write:', ...lines(write)].join('\n'))
}

async function list(cmd: Command): Promise<void> {
  if (cmd.args.length > 0) throw new CommandFailed(ETCDCTL_EXIT.error, 'No arguments accepted')
  await using api = await AuthApi.open(cmd)
  const { roles } = (await api.request('GET', ['roles'])) as { readonly roles?: readonly RoleJson[] | null }
  for (const { role = '' } of roles ?? []) printLine(role)
}

async function remove(cmd: Command): Promise<void> {
  const name = roleNameArg(cmd)
  await using api = await AuthApi.open(cmd)
  await deleteRole(api, name)
  printLine(`Role ${name} removed`)
}

async function changePermissions(cmd: Command, verb: 'grant' | 'revoke'): Promise<void> {
  const flags = cmd.opts<RoleFlags>()
  const dirPatterns = (flags.dir ?? [])
    .map((path) => path.replace(/\/$/, ''))
    .flatMap((path) => (path === '' ? ['/*'] : [path, `${path}/*`]))
  const patterns = [...new Set([...(flags.path ?? (flags.dir ? [] : [''])), ...dirPatterns])].map(requireCanonicalPath)
  const kv = permissionsOf(flags, patterns)
  // It is only a hint, because etcdctl accepts these patterns and a key may have such a name.
  if (verb === 'grant') for (const pattern of patterns) printHint(patternMistake(pattern))
  const name = roleNameArg(cmd)
  await using api = await AuthApi.open(cmd)
  const before = await api.request('GET', ['roles', name])
  const after = await api.request('PUT', ['roles', name], { role: name, permissions: NO_PERMISSIONS, [verb]: { kv } })
  const unchanged = isDeepStrictEqual(before, after)
  printLine(
    `${unchanged ? `Role unchanged; already ${verb === 'grant' ? 'granted' : 'revoked'}` : ''}Role ${name} updated`,
  )
}

function requireCanonicalPath(path: string): string {
  if (path === '') throw new CommandFailed(ETCDCTL_EXIT.error, 'No path specified; please use `--path`')
  const clean = cleanPath(path)
  const canonical = path.endsWith('/') && clean !== '/' ? `${clean}/` : clean
  if (canonical === path) return path
  throw new CommandFailed(ETCDCTL_EXIT.error, `Not canonical path; please use \`--path=${canonical}\``)
}

function permissionsOf({ read, write, readwrite }: RoleFlags, paths: readonly string[]): object {
  if ([read, write, readwrite].filter((given) => given === true).length !== 1) {
    throw new CommandFailed(ETCDCTL_EXIT.error, 'Please specify exactly one of --read, --write or --readwrite')
  }
  return { read: write === true ? null : paths, write: read === true ? null : paths }
}

function roleNameArg(cmd: Command): string {
  const [name] = cmd.args
  if (name === undefined || cmd.args.length !== 1) {
    throw new CommandFailed(ETCDCTL_EXIT.error, 'Please provide a role name')
  }
  return name
}
