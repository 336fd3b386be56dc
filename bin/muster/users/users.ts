/**
 * `muster user`: manages users, their passwords and their roles, with etcdctl's flags and messages.
 */

import process from 'node:process'
import type { Command } from 'commander'
import { CREATE_ONLY, fetchRolePermissions, userExists } from '../../../src/auth/procedures.ts'
import { commandLine } from '../../../src/platform/shell-words.ts'
import type { ConnectionFlags } from '../cli/connection.ts'
import { collectRepeated } from '../cli/go-values.ts'
import { printLine } from '../cli/output.ts'
import { promptPassword } from '../cli/password.ts'
import { addCommandGroup, addEtcdctlCommand, etcdctlAction, formatExamples } from '../etcdctl/command.ts'
import { CommandFailed, ETCDCTL_EXIT } from '../etcdctl/failures.ts'
import { AuthApi } from './auth-api.ts'

interface UserFlags extends ConnectionFlags {
  readonly roles?: readonly string[]
  readonly dataDir?: string
}

interface EtcdUserJson {
  readonly user?: string
  /** Role names, or role objects. */
  readonly roles?: readonly (string | { readonly role: string })[] | null
}

export function addUserCommands(program: Command): void {
  const user = addCommandGroup(program, 'user', 'manage users, their passwords and their roles')
  addEtcdctlCommand(user, 'add', 'add a user; prompts for the password', '<user>')
    .addHelpText('after', formatExamples('user add ann', 'user add ann:PASSWORD'))
    .action(etcdctlAction(add))
  addEtcdctlCommand(user, 'get', 'show a user and its roles', '<user>')
    .addHelpText('after', formatExamples('user get ann'))
    .action(etcdctlAction(get))
  addEtcdctlCommand(user, 'list', 'list all users')
    .addHelpText('after', formatExamples('user list'))
    .action(etcdctlAction(list))
  addEtcdctlCommand(user, 'remove', 'remove a user and revoke its tokens', '<user>')
    .addHelpText('after', formatExamples('user remove ann'))
    .action(etcdctlAction(remove))
  addEtcdctlCommand(user, 'grant', 'grant roles to a user', '<user>')
    .option('--roles <ROLE>', 'a role; may be repeated', collectRepeated)
    .addHelpText('after', formatExamples('user grant ann --roles reader --roles writer'))
    .action(etcdctlAction((cmd) => changeRoles(cmd, 'grant')))
  addEtcdctlCommand(user, 'revoke', 'revoke roles from a user', '<user>')
    .option('--roles <ROLE>', 'a role; may be repeated', collectRepeated)
    .addHelpText('after', formatExamples('user revoke ann --roles writer'))
    .action(etcdctlAction((cmd) => changeRoles(cmd, 'revoke')))
  addEtcdctlCommand(user, 'passwd', 'change the password of a user; prompts for it', '<user>')
    .option('--data-dir <DIR>', 'reset a lost root password through the data directory of a member on this machine')
    .addHelpText(
      'after',
      formatExamples('user passwd ann', '-u ann user passwd ann', 'user passwd root --data-dir /var/lib/musterd'),
    )
    .action(etcdctlAction(changePassword))
}

async function add(cmd: Command): Promise<void> {
  const userAndPassword = usernameArg(cmd)
  await using api = await AuthApi.open(cmd)
  const colon = userAndPassword.indexOf(':')
  const user = colon < 0 ? userAndPassword : userAndPassword.slice(0, colon)
  if (await userExists(api, user)) {
    const fixCommand = commandLine(['muster', 'user', 'passwd', user])
    throw new CommandFailed(
      ETCDCTL_EXIT.error,
      `User ${user} already exists. To change its password, run: ${fixCommand}`,
    )
  }
  const password = colon < 0 ? await promptPassword('New password: ', process.stdout) : userAndPassword.slice(colon + 1)
  await api.request('PUT', ['users', user], userBody(user, password), CREATE_ONLY)
  printLine(`User ${user} created`)
}

async function get(cmd: Command): Promise<void> {
  const name = usernameArg(cmd)
  await using api = await AuthApi.open(cmd)
  const { user = '', roles } = (await api.request('GET', ['users', name])) as EtcdUserJson
  // etcdctl first decodes the roles as names, which leaves an empty name for each role object. Keep the resulting spaces, because scripts
  // that split the line at spaces rely on them.
  const emptyNames = (roles ?? []).filter((role) => typeof role !== 'string').map(() => '')
  const names = (roles ?? []).map((role) => (typeof role === 'string' ? role : role.role))
  printLine(`User: ${user}`, `Roles: ${[...emptyNames, ...names].join(' ')}`)
}

async function list(cmd: Command): Promise<void> {
  if (cmd.args.length > 0) throw new CommandFailed(ETCDCTL_EXIT.error, 'No arguments accepted')
  await using api = await AuthApi.open(cmd)
  const { users } = (await api.request('GET', ['users'])) as { readonly users?: readonly EtcdUserJson[] | null }
  for (const { user = '' } of users ?? []) printLine(user)
}

async function remove(cmd: Command): Promise<void> {
  const name = usernameArg(cmd)
  await using api = await AuthApi.open(cmd)
  await api.request('DELETE', ['users', name])
  printLine(`User ${name} removed`)
}

async function changeRoles(cmd: Command, verb: 'grant' | 'revoke'): Promise<void> {
  const { roles = [] } = cmd.opts<UserFlags>()
  if (roles.length === 0) throw new CommandFailed(ETCDCTL_EXIT.error, 'No roles specified; please use `--roles`')
  const name = usernameArg(cmd)
  await using api = await AuthApi.open(cmd)
  // The server would grant a role that does not exist, and the user would get whichever role is given that name later.
  for (const role of verb === 'grant' && (await userExists(api, name)) ? roles : []) {
    if ((await fetchRolePermissions(api, role)) === undefined)
      throw new CommandFailed(ETCDCTL_EXIT.error, `Role ${role} does not exist: create it first with muster role add`)
  }
  await api.changeUser(name, { user: name, roles: null, [verb]: roles })
  printLine(`User ${name} updated`)
}

async function changePassword(cmd: Command): Promise<void> {
  const name = usernameArg(cmd)
  const { dataDir } = cmd.opts<UserFlags>()
  if (dataDir !== undefined) {
    const { replaceLostPassword } = await import('./lost-password.ts')
    await replaceLostPassword(name, dataDir)
    return
  }
  await using api = await AuthApi.open(cmd)
  const password = await promptPassword('New password: ', process.stdout)
  await api.changeUser(name, userBody(name, password)).catch(async (error: unknown) => {
    // The v2 API lets only root change a password.
    const isDenied = api.statusOf(error) === 401
    if (!isDenied || !(await api.changeOwnPassword(name, password))) throw error
  })
  printLine('Password updated')
}

/** An empty password is omitted. The server refuses to create a user without one. */
function userBody(user: string, password: string): object {
  return { user, ...(password === '' ? {} : { password }), roles: null }
}

function usernameArg(cmd: Command): string {
  const [name] = cmd.args
  if (name === undefined || cmd.args.length !== 1) {
    throw new CommandFailed(ETCDCTL_EXIT.error, 'Please provide a username')
  }
  return name
}
